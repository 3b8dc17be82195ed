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

test("in a transaction, it is a part of that", async () => {
  await imported("name\na");
  await run(`BEGIN; UPDATE t SET name = 'b';\n.import "${file}" t\nROLLBACK;`);
  assert.deepEqual(await rows(), [["a", null]]);
});
