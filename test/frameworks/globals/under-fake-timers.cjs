// What must work under any test runner's fake timers. FAKED says whether they come "before" or "after" Synod is loaded.
const assert = require("node:assert/strict");
const { mkdtempSync } = require("node:fs");

function connect(database) {
  const connection = new database.sqlite3.Database("synod");
  return (sql) =>
    new Promise((resolve, reject) =>
      connection.get(sql, (error, row) => (error ? reject(error) : resolve(row))),
    );
}

async function useDatabases(writer, reader) {
  await Promise.all([writer.ready(), reader.ready()]);
  const body = JSON.stringify({
    requests: [{ type: "sequence", sql: "CREATE TABLE visits AS SELECT unixepoch() AS n" }],
  });
  const answer = await writer.fetch("http://synod/v3/pipeline", { method: "POST", body });
  assert.equal((await answer.json()).results[0].type, "ok");
  assert.equal((await connect(reader)("SELECT n FROM visits")).n, Math.floor(Date.now() / 1000));
  // This ends only if a timeout passes.
  await connect(writer)("BEGIN IMMEDIATE");
  await connect(writer)("DELETE FROM visits");
  await Promise.all([writer.close(), reader.close()]);
}

module.exports = async function underFakeTimers(fake, load) {
  const members = Object.fromEntries([1, 2].map((id) => [id, `127.0.0.1:${Number(process.env.PORT) + id}`]));
  const realDate = new Date(5);
  if (process.env.FAKED === "before") fake();
  const { openDatabase } = await load("synod/database");
  const { createReplica, jsonMachine } = await load("synod");
  if (process.env.FAKED === "after") fake();

  const open = (options) => openDatabase({ idleTransactionMs: 50, ...options });
  const inMemory = open({ dataDir: ":memory:" });
  await useDatabases(inMemory, inMemory);
  await useDatabases(...[1, 2].map((id) => open({ id, members, dataDir: mkdtempSync("data-") })));

  const machine = jsonMachine({
    initial: { dates: [] },
    queries: {},
    commands: { add: (state, date) => state.dates.push(date) },
  });
  const replica = createReplica({
    id: 1,
    members: { 1: members[1] },
    dataDir: mkdtempSync("data-"),
    machine,
  });
  await replica.ready();
  await replica.commands.add(realDate);
  assert.equal(await replica.commands.add(new Date()), 2);
  await replica.close();
};
