// `.import` of files as spreadsheets and programs save them, into a database in memory.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, mock, test } from "node:test";
import { scratchFolder } from "../../../../../test/support/scratch-folder.js";
import { openDatabase } from "../../../../database/index.js";
import { Connection } from "../connection.js";
import { asTable } from "../formats.js";
import { itemsOf } from "../script.js";
import { Shell } from "../shell.js";
import { localTransport } from "../transport.js";

const database = openDatabase({ dataDir: ":memory:", idleTransactionMs: 600_000 });
after(() => database.close());
await database.ready();
mock.method(console, "error", () => {});

const { signal } = new AbortController();
const connection = new Connection(localTransport(database.fetch));
const run = (script: string) => new Shell(connection, "argument", asTable).run([itemsOf(script)], signal);
const rows = () => connection.rows({ sql: "SELECT * FROM t" }, signal);
const file = join(scratchFolder(), "my sheet.csv");

async function imported(content: string | Buffer, flags = "", columns = "name TEXT UNIQUE, price REAL") {
  writeFileSync(file, content);
  await run(
    `DROP TABLE IF EXISTS t; ${columns && `CREATE TABLE t (${columns});`}\n.import "${file}" t ${flags}`,
  );
  return rows();
}

test("every way to save a sheet gives the same rows", async () => {
  const name = '"Zoë, ""€"";\r\n\'b"';
  const plain = `name,price\n${name},1234.5\n007,\n`;
  const wide = () => Buffer.from(`\ufeffname\tprice\r\n${name}\t1234.5\r\n007\t\r\n`, "utf16le");
  for (const [content, flags] of [
    [plain],
    [`\ufeff"Price", Name ,,\r\n"1234.5",${name},,\r\n,,,\r\n \r\n\r\n"",007,,`],
    [`name,price\r${name},1234.5\r007,\r`],
    [`name;price\r\n${name};1.234,5\r\n007;\r\n`, "--decimal comma"],
    [`sep=:\r\nname:price\n${name}:1,234.5\n007:`, "--decimal point"],
    [`Prices; 5" nails\r\n\r\n${plain}`, "--skip 2"],
    [plain, "--skip 1 --no-header"],
    [wide()],
    [wide().swap16()],
    [Buffer.from(plain.replace("€", "\x80"), "latin1"), "--encoding windows-1252"],
  ] as const)
    assert.deepEqual(
      await imported(content, flags),
      [
        ['Zoë, "€";\r\n\'b', 1234.5],
        ["007", null],
      ],
      String(content),
    );
});

test("a field gets the type of its column, and a new table has text", async () => {
  const columns =
    "id INTEGER PRIMARY KEY, a, b TEXT NOT NULL, c BOOLEAN, d DATE, e BIGINT, f AS (id + 1), g DEFAULT 'g'";
  assert.deepEqual(await imported('id,a,b,c,d,e,f\n,"",,TRUE,2027-01-31,9007199254740993,x', "", columns), [
    [1n, "", "", 1n, "2027-01-31", 9007199254740993n, 2n, "g"],
  ]);
  assert.deepEqual(await imported('"a""); --",b\n01,', "", ""), [["01", null]]);
});

test("a mistake names its line and the way out, and leaves no row", async () => {
  const many = `name,price\n"a\r\nb",1\n${Array.from({ length: 2500 }, (_, i) => `n${i},1\n`).join("")}`;
  for (const [content, error, flags, columns] of [
    [`${many}n7,2\nlast,3`, /line 2504: UNIQUE constraint failed.*rolled back/],
    [`${many}n7,2`, /lines 2003-2504: UNIQUE/, "", "name UNIQUE ON CONFLICT ROLLBACK, price"],
    [`${many}"open,2\nlast,3`, /line 2504: a quote is misplaced or not closed/],
    [`${many}cut`, /line 2504: it has 1 of 2 fields/],
    ["name,price\na,1,5", /line 2: field 3 has no column/],
    ["name;price\na;1,5", /price is "1,5".*--decimal comma/],
    ["name;price\na;1.234", /price is "1.234".*--decimal comma/],
    ["name;price\na;1.5", /price is "1.5"/, "--decimal comma"],
    ["code\n4.00638E+12", /all its digits/, "", "code INTEGER"],
    ["day\n01/02/2027", /needs the form 2027-01-31/, "", "day DATE"],
    ["day\n46389", /needs the form 2027-01-31/, "", "day DATE"],
    ...[
      "20270131",
      "20270131140259",
      "31012027",
      "2027-31-01",
      "2027-02-29",
      "14:02",
      "2027-01-31 25:00",
    ].map((day) => [`day\n${day}`, /line 2: .*needs the form 2027-01-31/, "", "day DATE"] as const),
    ["code\n89014103211118510720", /line 2: .*cannot keep so many digits/, "", "code INTEGER"],
    ["code\n9007199254740993", /cannot keep so many digits/, "", "code REAL"],
    ["sum\n1234567890.123456789012", /cannot keep so many digits/, "", "sum DECIMAL(38, 18)"],
    ["code\n01234", /store that as a number/, "", "code STRING"],
    ["version\n1.10", /store that as a number/, "", "version STRING"],
    ["code\n007", /store that as a number/, "", "code ANY"],
    ["a;1,5\nb;2,5", /could be separated by "," or ";".*--separator/, "--no-header"],
    [
      "id,boss\n1,2\n2,3",
      /boss = 3 refers to no row of t/,
      "",
      "id INTEGER PRIMARY KEY, boss INT REFERENCES t",
    ],
    ["Prices\nname,price", /t has no column "Prices", only name, price.*--skip/],
    ["name,Name\na,b", /two columns have the name/],
    [Buffer.from("name\nZoë\n", "latin1"), /not valid UTF-8 text.*--encoding windows-1252/],
    [Buffer.from("name\nZoe\n", "utf16le"), /--encoding utf-16le/],
    ["PK\x03\x04", /is a workbook/],
    ["", /has no rows/],
    ["name", /unknown encoding ansi/, "--encoding ansi"],
    ["name", /.import takes FILE TABLE/, "--header"],
  ] as const) {
    await assert.rejects(imported(content, flags, columns), error);
    assert.deepEqual(await rows(), []);
  }
  await assert.rejects(imported("a,b\n1", "", ""), /1 of 2 fields/);
  await assert.rejects(rows(), /no such table/);
});

test("times and numbers read back as they were written", async () => {
  const times = [
    "2027-01-31 14:02:59+00",
    "2027-01-31T19:32:59+0530",
    "2027-01-31 14:02:59.5Z",
    "1801404179",
  ];
  await imported(`at\n${times.join("\n")}`, "", "at TIMESTAMP");
  assert.deepEqual(await connection.rows({ sql: "SELECT DISTINCT datetime(at, 'auto') FROM t" }, signal), [
    ["2027-01-31 14:02:59"],
  ]);
  const columns = "a NUMERIC, b REAL, c BOOLEAN, d MONEY, e TIME, f DEC(10,2)";
  assert.deepEqual(
    await imported("a,b,c,d,e,f\n0.30000000000000004,0.33333333333333333333,f,1.50,14:02,12.50", "", columns),
    [[0.1 + 0.2, 1 / 3, 0n, 1.5, "14:02", 12.5]],
  );
});

test("the table or the other rows decide between two separators", async () => {
  assert.deepEqual(await imported("a, b, c;d\n1, 2, 3;4", "", '"a, b, c", d'), [["1, 2, 3", "4"]]);
  assert.deepEqual(await imported("a, b, c;d\n1;4", "", ""), [["1", "4"]]);
});

test("a row may refer to one that comes many statements later", async () => {
  const staff = Array.from({ length: 1500 }, (_, i) => `${i + 1},1500`);
  const columns = "id INTEGER PRIMARY KEY, boss INTEGER REFERENCES T";
  assert.equal((await imported(`id,boss\n${staff.join("\n")}`, "", columns)).length, 1500);
  assert.deepEqual(await connection.rows({ sql: "SELECT name FROM sqlite_schema" }, signal), [["t"]]);
});

test("only a long file gets an index for its references, and only if the table has none", async (t) => {
  const { mock: reads } = t.mock.method(connection, "rows");
  const simple = "CREATE TABLE t (org, id INTEGER PRIMARY KEY, boss INT REFERENCES t);";
  const composite =
    "CREATE TABLE t (org, id, boss, PRIMARY KEY (org, id), FOREIGN KEY (org, boss) REFERENCES t (org, id));";
  for (const [length, schema, expected] of [
    [5, simple, 0],
    [999, simple, 1],
    [1500, simple, 1],
    [1500, `${simple} CREATE INDEX i ON t (BOSS);`, 0],
    [1500, `${simple} CREATE INDEX i ON t (boss) WHERE id > 7;`, 1],
    [1500, `${simple} CREATE INDEX i ON t (id, boss);`, 1],
    [1500, composite, 1],
    [1500, `${composite} CREATE INDEX i ON t (boss, org, id);`, 0],
  ] as const) {
    const staff = Array.from({ length }, (_, i) => `1,${i + 1},${length}`);
    writeFileSync(file, `org,id,boss\n${staff.join("\n")}`);
    await run(`DROP TABLE IF EXISTS t; ${schema}`);
    reads.resetCalls();
    await run(`.import "${file}" t`);
    const created = reads.calls.filter((call) => call.arguments[0].sql.startsWith("CREATE INDEX"));
    assert.equal(created.length, expected, `${length} rows: ${schema}`);
  }
});

test("in a transaction, it is a part of that", async () => {
  await imported("name\na");
  await run(`BEGIN; UPDATE t SET name = 'b';\n.import "${file}" t\nROLLBACK;`);
  assert.deepEqual(await rows(), [["a", null]]);
});
