// `synod admin` as a process, and an application with an admin port.
import type { TestContext } from "node:test";
import type { Activity, Overview } from "../../src/library/admin/facts.js";
import { PROGRAM } from "./checkout.js";
import { Example, IDS } from "./example.js";
import { run } from "./process.js";

export const ADMIN_TOKEN = "the-admin-token-of-the-tests";

/** Resolves with what the command prints, or rejects with its error. */
export async function admin(
  args: readonly string[],
  env: NodeJS.ProcessEnv = { SYNOD_ADMIN_TOKEN: ADMIN_TOKEN },
): Promise<string> {
  const { status, stdout, stderr } = await run(process.execPath, [PROGRAM, "admin", ...args], { env });
  if (status !== 0 || stderr !== "") throw new Error(`status ${status}: ${stderr}`);
  return stdout;
}

export function asAdmin(url: string, method = "GET"): Promise<Response> {
  return fetch(url, { method, headers: { authorization: `Bearer ${ADMIN_TOKEN}` } });
}

export const overviewAt = async (url: string) =>
  (await (await asAdmin(`${url}/overview`)).json()) as Overview;
export const activityAt = async (url: string) =>
  (await (await asAdmin(`${url}/activity`)).json()) as Activity;

/** It writes steadily, and runs the file `ID.sql` on a synchronous connection when that appears. */
const application = (names: readonly string[]): string => `
  import { existsSync, readFileSync, rmSync } from "node:fs";
  import { setTimeout as sleep } from "node:timers/promises";
  import { openDatabase } from "synod/database";
  const id = Number(process.argv[2]);
  const database = openDatabase({
    id,
    members: { 1: "127.0.0.1:7001", 2: "127.0.0.1:7002", 3: "127.0.0.1:7003" },
    names: ${JSON.stringify(Object.fromEntries(names.map((name, i) => [i + 1, name])))},
    dataDir: "data/" + id,
    backups: { to: "backups" },
    statementTimeoutMs: 600_000,
    admin: { address: "127.0.0.1:" + (7010 + id), authToken: "${ADMIN_TOKEN}" },
  });
  database.crashed.then(() => process.exit(1));
  await database.ready();
  const db = database.connectSync();
  console.log("open");
  for (const job = id + ".sql"; ; await sleep(100)) {
    const sql = existsSync(job) ? readFileSync(job, "utf8") : "";
    try {
      db.exec(sql || "CREATE TABLE IF NOT EXISTS visits (at); INSERT INTO visits VALUES (unixepoch())");
    } catch (error) {
      console.log(error.code, error.message);
      if (error.code === "SQLITE_BUSY") continue;
    }
    if (sql) rmSync(job);
  }`;

/** Three replicas of a database with these names. */
export async function startApplication(t: TestContext, names: readonly string[]) {
  const app = await Example.prepare(t, "app.js");
  app.write("app.js", application(names));
  for (const id of IDS) app.launch(id);
  await app.allSay("open");
  return { app, urlOf: (id: number): string => `http://127.0.0.1:${app.port + 10 + id}` };
}
