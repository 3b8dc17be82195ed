// Scheduled backups of every form that keeps an SQLite file, when that file is damaged; and with the program's keys.
import assert from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { createReplica } from "../../src/index.js";
import { createNode, jsonObject } from "../../src/objects/index.js";
import { createDatabase, type DatabaseOptions } from "../../src/sqlite/index.js";
import { anySql, driver } from "../../src/sqlite/machines-for-tests.js";
import { freePort } from "../support/free-port.js";
import { startMockBucket } from "../support/mock-bucket.js";
import { scratchFolder } from "../support/scratch-folder.js";
import { until } from "../support/until.js";

const TEXTS = Array.from({ length: 500 }, (_, i) => `note ${i}.`.padEnd(100));
const TABLE = "CREATE TABLE notes (text TEXT)";
const ROWS = `INSERT INTO notes (text) VALUES ${TEXTS.map((text) => `('${text}')`)}`;
/** The thread that checks a backup lacks this function. */
const COMPUTED =
  "ALTER TABLE notes ADD loud AS (shout(text)) NOT NULL; CREATE INDEX by_loud ON notes (shout(text))";

type Options = Pick<DatabaseOptions, "id" | "members" | "dataDir" | "backups">;

const FORMS = {
  createDatabase(options: Options) {
    const replica = createDatabase({ ...options, driver });
    const body = JSON.stringify({ requests: [{ type: "sequence", sql: `${TABLE}; ${ROWS}` }] });
    return { replica, fill: () => replica.fetch("http://synod/v2/pipeline", { method: "POST", body }) };
  },
  sqliteMachine(options: Options) {
    const other = `${TABLE}; ${COMPUTED}; INSERT INTO notes VALUES ('a')`.replaceAll("notes", "others");
    const machine = anySql([TABLE, other], driver, { shout: (text: string) => text.toUpperCase() });
    const replica = createReplica({ ...options, machine });
    return { replica, fill: () => replica.commands.exec(ROWS) };
  },
  createNode(options: Options) {
    const note = jsonObject({
      initial: { texts: [] as string[] },
      commands: { add: (state, text: string) => state.texts.push(text) },
      queries: {},
    });
    const replica = createNode({ ...options, driver, objects: { note } });
    return {
      replica,
      fill: () => Promise.all(TEXTS.map((text, i) => replica.objects.note.get(`${i}`).commands.add(text))),
    };
  },
};

for (const [name, open] of Object.entries(FORMS)) {
  test(`${name}: a backup of a damaged file fails, and the good one stays`, async (t) => {
    const to = scratchFolder();
    const dataDir = scratchFolder();
    const options = {
      id: 1,
      members: { 1: `127.0.0.1:${await freePort()}` },
      dataDir,
      backups: { to, everyMs: 1000, keep: 1 },
    };
    const saved = () => readdirSync(to).filter((file) => file.endsWith(".snap"));
    const first = open(options);
    t.after(() => first.replica.close());
    await first.replica.ready();
    await first.fill();
    await until(() => saved().length > 0);
    await first.replica.close();
    const good = saved().sort().at(-1);

    const path = join(dataDir, name === "createNode" ? "objects" : "sqlite", "state-1.db");
    const bytes = readFileSync(path);
    const page = Math.floor(bytes.indexOf(TEXTS[250]!) / 4096) * 4096;
    writeFileSync(path, bytes.fill(0, page, page + 4096));
    const { replica } = open(options);
    t.after(() => replica.close());
    await until(() => /cannot save a backup .* is damaged/.test(replica.status().alarms.join()));
    assert.deepEqual(saved(), [good]);
  });
}

test("a node with threads saves and restores with the keys that a function of the program gives", async (t) => {
  const bucket = await startMockBucket();
  t.after(() => bucket.close());
  Object.assign(process.env, bucket.env, {
    HOME: scratchFolder(),
    AWS_ACCESS_KEY_ID: "",
    AWS_EC2_METADATA_DISABLED: "true",
  });
  const credentials = () => ({ accessKeyId: "own", secretAccessKey: "made up" });
  const objects = new URL("../../src/objects/shards/threads/module-for-tests.js", import.meta.url);
  const common = { id: 1, members: { 1: `127.0.0.1:${await freePort()}` }, objects, shards: 2, threads: 1 };
  const path = "s3://backups/shop/";
  const first = createNode({ ...common, dataDir: scratchFolder(), backups: { to: path, credentials } });
  t.after(() => first.close());
  await until(() => bucket.objects.size === 1 && [...bucket.objects.keys()][0]!.endsWith(".snap"));
  await first.close();
  const second = createNode({ ...common, dataDir: scratchFolder(), restore: { path, credentials } });
  t.after(() => second.close());
  await second.ready();
});
