// `synod sql` with arguments, with scripts, on a backup, and at a terminal.

import assert from "node:assert/strict";
import { readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { openDatabase } from "../../../src/database/index.js";
import { PROGRAM } from "../../support/checkout.js";
import { freePort } from "../../support/free-port.js";
import { start, startSynod, stopAll } from "../../support/process.js";
import { scratchFolder } from "../../support/scratch-folder.js";
import { loneSqlServer, SQL_ENV, sql, WITH_TOKEN } from "../../support/sql-server.js";
import { until } from "../../support/until.js";

const ENDLESS = "WITH RECURSIVE r(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM r) SELECT max(n) FROM r";
let url: string;

// With these limits, a lock that the shell does not free fails the next write.
before(async () => {
  url = await loneSqlServer("--idle-transaction-timeout", "1h", "--statement-timeout", "1h");
});
after(stopAll);

const valuesIn = async (table: string): Promise<string> =>
  (await sql([url, "--csv", `SELECT * FROM ${table}`])).trim().replaceAll("\n", " ");

test("each format keeps the values, and only CSV in a pipe has control characters", async () => {
  const query = `SELECT 9007199254740993 AS n, 2.0 AS n, '茶,"' || char(27, 155) AS t, x'00ff' AS b, '' AS e, NULL AS z;`;
  const output = await sql(
    [url],
    [query, ".mode json", query, ".mode csv", query, '.mode insert "a b"', query].join("\n"),
  );
  assert.deepEqual(output.trimEnd().split("\n"), [
    "n                | n   | t                | b       | e | z",
    "-----------------+-----+------------------+---------+---+-----",
    `9007199254740993 | 2.0 | 茶,"\\u001b\\u009b | X'00ff' |   | NULL`,
    '[{"n":9007199254740993,"n:1":2.0,"t":"茶,\\"\\u001b\\u009b","b":"00ff","e":"","z":null}]',
    "n,n,t,b,e,z",
    '9007199254740993,2.0,"茶,""\u001b\u009b",00ff,"",',
    `INSERT INTO "a b" ("n", "n:1", "t", "b", "e", "z") VALUES (9007199254740993, 2.0, CAST(X'e88cb62c221bc29b' AS TEXT), X'00ff', '', NULL);`,
  ]);
  await assert.rejects(sql([url, 'SELECT * FROM "\u001b[2J"']), /no such table: \\u001b\[2J/);
});

test("results that fit no answer are printed whole, in order, and leave the connection as it was", async (t) => {
  const database = openDatabase({ dataDir: scratchFolder() });
  t.after(() => database.close());
  await database.ready();
  const address = `127.0.0.1:${await freePort()}`;
  const port = await database.listen({ address, authToken: SQL_ENV.SYNOD_TOKEN, maxAnswerBytes: 100_000 });
  const numbers = Array.from({ length: 12_000 }, (_, i) => 12_000 - i);
  const counting = "WITH r(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM r LIMIT 12000)";
  const query = `${counting} SELECT n, '0' || n AS n FROM r ORDER BY 1 DESC`;
  const objects = numbers.map((n) => ({ n, "n:1": `0${n}` }));
  assert.deepEqual(JSON.parse(await sql([url, "--json", `${query} -- a comment`])), objects);
  const script = `CREATE TABLE big (n); ${counting} INSERT INTO big SELECT n FROM r;
    PRAGMA query_only = ON; ${query} LIMIT 11000;
    SELECT last_insert_rowid() AS id, (SELECT count(*) FROM temp.sqlite_schema) AS spools, * FROM pragma_query_only;
    SELECT n FROM big WHERE 0 LIMIT -1;`;
  assert.deepEqual((await sql([port.url, "--csv", script])).trim().split("\n"), [
    "n,n",
    ...numbers.slice(0, 11_000).map((n) => `${n},0${n}`),
    "id,spools,query_only",
    "12000,0,1",
    "n",
  ]);
  await assert.rejects(sql([url, "--csv", "SELECT * FROM;"]), /near ";": syntax error/);
});

test("a script stops at an error, at its end or on a signal, and its transaction is rolled back", async () => {
  await sql([url, "CREATE TABLE seeds (n UNIQUE)"]);
  const add = (n: number) => `INSERT INTO seeds VALUES (${n});\n`;
  await assert.rejects(
    sql([url], `${add(1)}BEGIN;\n${add(2)}INSERT OR ROLLBACK INTO seeds VALUES (1);\n${add(3)}COMMIT;`),
    /status 1: Error: line 4: SQLITE_CONSTRAINT.*rolled back/,
  );
  await assert.rejects(sql([url], `BEGIN;\n${add(4)}`), /COMMIT is missing/);
  for (const last of ["", `${ENDLESS};\n`]) {
    const shell = startSynod(["sql", url], {
      env: SQL_ENV,
      input: `BEGIN;\n${add(5)}SELECT 'begun';\n${last}`,
    });
    await shell.line("begun");
    assert.equal(await shell.stop("SIGINT"), 130);
    assert.match(shell.output, /interrupted.*rolled back/);
  }
  await assert.rejects(sql([url, "DELETE FROM seeds", "WHERE n = 2"]), /status 2: Error: put quotes/);
  await sql([url], add(6));
  assert.equal(await valuesIn("seeds"), "n 1 6");
});

test("rows are copied back from a backup, which is only read and leaves no copy", async () => {
  await sql([url, "CREATE TABLE orders (total); INSERT INTO orders VALUES (5), (50)"]);
  const backup = join(scratchFolder(), "before.snap");
  const bytes = Buffer.from(await (await fetch(`${url}/backup`, WITH_TOKEN)).arrayBuffer());
  writeFileSync(backup, bytes);
  await sql([url, "DELETE FROM orders WHERE total < 10"]);
  const env = { TMPDIR: scratchFolder(), SYNOD_TOKEN: undefined };
  await assert.rejects(sql([backup, "DELETE FROM orders"], "", env), /SQLITE_READONLY/);
  await sql(
    [url],
    await sql([backup, "--insert", "orders", "SELECT * FROM orders WHERE total < 10"], "", env),
  );
  assert.equal(await valuesIn("orders"), "total 50 5");
  writeFileSync(backup, bytes.subarray(0, -600));
  await assert.rejects(sql([backup, ".tables"], "", env), /status 1: Error: .*before\.snap.*\n$/);
  assert.deepEqual(readdirSync(env.TMPDIR), []);
});

test("a person at the prompt keeps no writer waiting, can interrupt, and has a history", async () => {
  await sql([url, "CREATE TABLE typed (n UNIQUE)"]);
  const env = { ...SQL_ENV, TERM: "xterm", SYNOD_HISTORY_FILE: join(scratchFolder(), "history") };
  const open = () => {
    const terminal = start("script", ["-qec", `"${process.execPath}" "${PROGRAM}" sql ${url}`, "/dev/null"], {
      env,
      input: "",
    });
    let screen = "";
    terminal.process.stdout!.on("data", (chunk) => {
      screen += chunk;
    });
    const type = async (keys: string, expected: RegExp): Promise<void> => {
      screen = "";
      terminal.process.stdin!.write(keys);
      await until(
        () => expected.test(screen),
        () => screen,
      );
    };
    return { terminal, type };
  };
  const { terminal, type } = open();
  await type("", /sql> /);
  await type("BEGIN; INSERT INTO typed VALUES (1);\r", /transaction> /);
  await sql([url, "INSERT INTO typed VALUES (2)"]);
  await type("a mistake\x03", /\^C.*transaction> /s);
  await type("COMMIT;\r", /1 row changed.*committed.*sql> /s);
  await type(
    "BEGIN;\rINSERT OR ROLLBACK INTO typed VALUES (1);\rDELETE FROM typed;\rCOMMIT;\r",
    /rolled back.*sql> /s,
  );
  await type("CREATE TABLE copy AS SELECT * FROM typo;\rDROP TABLE typed;\r", /discarded.*sql> /s);
  await type("BEGIN; DELETE FROM typed;\r", /transaction> /);
  const csv = join(scratchFolder(), "typed.csv");
  writeFileSync(csv, "n\n9\n");
  await type(`.import ${csv} typed\r`, /\n.*transaction> /s);
  await type("\x03", /discarded.*sql> /s);
  await type(`PRAGMA foreign_keys = OFF; SELECT 1; INSERT INTO typed ${ENDLESS};\r`, /\(1 row\)/);
  await type("\x03", /OUTCOME_UNKNOWN: interrupted.*sql> /s);
  await type(".mode csv\rPRAGMA foreign_keys;\r", /foreign_keys\s+0\s.*sql> /s);
  await type("INSERT INTO typed VALUES (3) RETURNING char(27) || '[2J';\r", /\\u001b\[2J.*sql> /s);
  await type("\x04", /\n/);
  assert.equal(await terminal.ended, 0);
  assert.equal(await valuesIn("typed ORDER BY n"), "n 1 2 3");

  assert.equal(statSync(env.SYNOD_HISTORY_FILE).mode & 0o777, 0o600);
  assert.doesNotMatch(readFileSync(env.SYNOD_HISTORY_FILE, "utf8"), /mistake/);
  const again = open();
  await again.type("", /sql> /);
  await again.type("\x1b[A", /VALUES \(3\)/);
  await again.type("\x15exit\r", /\n/);
  assert.equal(await again.terminal.ended, 0);
});
