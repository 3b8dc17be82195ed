// B5 in real processes: when a database lets its process end, and when it does not.
import assert from "node:assert/strict";
import { test } from "node:test";
import { freePort } from "../../test/support/free-port.js";
import { start } from "../../test/support/process.js";
import { scratchFolder } from "../../test/support/scratch-folder.js";

const TOKEN = "a".repeat(16);

/** Node.js ends a program with status 13 if nothing keeps it alive while it awaits `pause`, whose timer does not. */
function run(source: string, cwd = scratchFolder()): Promise<string> {
  const program = `
    import { openDatabase } from ${JSON.stringify(new URL("./index.js", import.meta.url))};
    import { setTimeout } from "node:timers/promises";
    const pause = () => setTimeout(200, null, { ref: false });
    const connect = (database) => database.connectSync({ timeout: 60_000 });
    process.on("warning", (warning) => { throw warning; });
    ${source}`;
  return start(process.execPath, ["--input-type=module", "-e", program], { cwd }).succeeded();
}

test("a script ends when it has closed its connections, and the next one finds its rows and no fault", async () => {
  const cwd = scratchFolder();
  const script = `
    const database = openDatabase({ dataDir: "data" });
    connect(database).exec("CREATE TABLE IF NOT EXISTS t (a); INSERT INTO t VALUES (1)").close();
    new database.sqlite3.Database(":memory:", () => {});
    const db = new database.sqlite3.Database("synod");
    db.run("INSERT INTO t VALUES (2)").get("SELECT sum(a) AS sum FROM t", (_, { sum }) => console.log(sum)).close();`;
  assert.equal((await run(script, cwd)).trim(), "3");
  assert.equal((await run(script, cwd)).trim(), "6");
});

test("each use keeps the process alive until it ends", async () => {
  const output = await run(`
    const database = openDatabase({ dataDir: ":memory:" });
    await database.ready();
    await pause();
    const db = connect(database);
    connect(database).close().close();
    connect(openDatabase({ dataDir: ":memory:" })).close();
    await pause();
    db.close();
    const body = JSON.stringify({ requests: [{ type: "sequence", sql: "CREATE TABLE t (a)" }] });
    await database.fetch("http://synod/v2/pipeline", { method: "POST", body });
    await database.exclusively(pause);
    const stop = database.lead(() => {});
    await pause();
    stop();
    for await (const _ of database.watch(() => 1)) {
      await pause();
      break;
    }
    const listener = await database.listen({ address: "127.0.0.1:${await freePort()}", authToken: "${TOKEN}" });
    await pause();
    await listener.close();
    console.log("done");`);
  assert.equal(output.trim(), "done");
});

test("a replica with members, backups or an admin port keeps the process alive until it is closed", async () => {
  const address = `127.0.0.1:${await freePort()}`;
  const output = await run(`
    for (const options of [
      { dataDir: "member", id: 1, members: { 1: "${address}" } },
      { dataDir: "saved", backups: { to: "backups" } },
      { dataDir: ":memory:", admin: { address: "${address}", authToken: "${TOKEN}" } },
    ]) {
      const database = openDatabase(options);
      await database.ready();
      connect(database).close();
      await pause();
      await database.close();
    }
    console.log("done");`);
  assert.equal(output.trim(), "done");
});
