// `synod sql serve` with the heap that it has in a container of 512 MB, under reads that would take gigabytes.
import assert from "node:assert/strict";
import { afterEach, test } from "node:test";
import { numbers } from "../../../src/database/cluster-for-tests.js";
import { PROGRAM } from "../../support/checkout.js";
import { freePort } from "../../support/free-port.js";
import { start, stopAll } from "../../support/process.js";
import { scratchFolder } from "../../support/scratch-folder.js";
import { SQL_ENV, WITH_TOKEN } from "../../support/sql-server.js";

afterEach(stopAll);

const REPORT =
  'data:text/javascript,process.on("SIGHUP", () => console.log("peak", process.resourceUsage().maxRSS))';

test("no reads take a server beyond 512 MB, whether it answers them, refuses them or loses their clients", async (t) => {
  const url = `http://127.0.0.1:${await freePort()}`;
  const flags = ["--listen-client-urls", url, "--busy-timeout", "5m", "--statement-timeout", "5m"];
  const server = start(
    process.execPath,
    [
      "--max-old-space-size=256",
      "--max-semi-space-size=16",
      "--import",
      REPORT,
      PROGRAM,
      "sql",
      "serve",
      ...flags,
    ],
    { env: SQL_ENV, cwd: scratchFolder() },
  );
  await server.line("ready");
  const send = (sql: string): Promise<Response> => {
    const body = JSON.stringify({ requests: [{ type: "execute", stmt: { sql } }] });
    return fetch(`${url}/v3/pipeline`, { ...WITH_TOKEN, method: "POST", body });
  };
  const endOf = async (sql: string): Promise<string> => {
    let end = "";
    for await (const chunk of (await send(sql)).body!) end = end.slice(-100) + Buffer.from(chunk.slice(-100));
    return end;
  };
  const eightTimes = <T>(call: () => Promise<T>): Promise<T[]> =>
    Promise.all(Array.from({ length: 8 }, call));

  await eightTimes(async () => (await send("SELECT zeroblob(3e7)")).body!.cancel());
  for (const [sql, expected] of [
    [`SELECT i, i, i, i, 'row ' || i, 0.5 FROM ${numbers(100_000)}`, /affected_row_count/],
    ["SELECT zeroblob(3e7)", /affected_row_count/],
    ["SELECT printf('%.*c', 5e6, char(1))", /affected_row_count/],
    [`SELECT zeroblob(1000) FROM ${numbers(100_000)}`, /SQLITE_TOOBIG/],
    ["SELECT randomblob(9e8)", /SQLITE_NOMEM/],
    [`SELECT length(group_concat(hex(zeroblob(1e5)))) FROM ${numbers(4000)}`, /SQLITE_NOMEM/],
  ] as const)
    for (const end of await eightTimes(() => endOf(sql))) assert.match(end, expected);

  server.process.kill("SIGHUP");
  await server.line("peak");
  const peakKib = Number(/peak (\d+)/.exec(server.output)![1]);
  t.diagnostic(`at most ${peakKib} KiB`);
  assert.ok(peakKib < 500_000, `${peakKib} KiB`);
});
