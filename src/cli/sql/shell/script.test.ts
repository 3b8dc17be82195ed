// How input is cut into statements, and when the prompt runs them.
import assert from "node:assert/strict";
import { Readable } from "node:stream";
import { test } from "node:test";
import { Entry } from "./entry.js";
import { type Item, itemsIn, itemsOf } from "./script.js";

const TRIGGER = "CREATE TRIGGER t AFTER INSERT ON a BEGIN\nSELECT CASE 1 WHEN 1 THEN 2 END;\nEND;";
const QUOTES = "SELECT 'é;\r\n.quit\n''\n', [a;\n] /* ;\n/ */ -- it's;\n;";
const SCRIPT = `-- it's a comment\n/*\n.quit */\n.tables\r\n${QUOTES};\n${TRIGGER}SELECT\n.5`;
const ITEMS: Item[] = [
  { kind: "command", text: ".tables", line: 4 },
  { kind: "sql", text: QUOTES, line: 5 },
  { kind: "sql", text: TRIGGER, line: 12 },
  { kind: "sql", text: "SELECT\n.5\n", line: 14 },
];

async function readBytewise(bytes: Buffer): Promise<Item[]> {
  const items: Item[] = [];
  for await (const some of itemsIn(Readable.from([...bytes].map((byte) => Buffer.of(byte)))))
    items.push(...some);
  return items;
}

test("semicolons and dots in quotes, comments and triggers end no statement", async () => {
  assert.deepEqual(itemsOf(SCRIPT), ITEMS);
  for (const encoding of ["utf8", "utf16le"] as const)
    assert.deepEqual(await readBytewise(Buffer.from(`\ufeff${SCRIPT}`, encoding)), ITEMS);
});

test("a script in another encoding, or without line feeds, is refused", async () => {
  for (const bytes of [Buffer.from(SCRIPT, "latin1"), Buffer.from("SELECT 1;", "utf16le")])
    await assert.rejects(readBytewise(bytes), /not valid UTF-8 text/);
  await assert.rejects(readBytewise(Buffer.from("-- seed\rSELECT 1;\r")), /carriage returns/);
});

test("the prompt holds back a transaction that may write until its end", () => {
  const released = (...lines: string[]): number[] => {
    const entry = new Entry();
    return lines.map((line) => entry.addLine(line).length);
  };
  assert.deepEqual(
    released("begin;", "SAVEPOINT a;", ".tables", "RELEASE a;", "end;", "SELECT 1;"),
    [0, 0, 1, 0, 4, 1],
  );
  assert.deepEqual(
    released("SAVEPOINT a;", "SAVEPOINT a;", "RELEASE a;", "ROLLBACK TO a;", 'RELEASE "A";'),
    [0, 0, 0, 0, 5],
  );
  assert.deepEqual(released("BEGIN READONLY;", "SELECT", "1;"), [1, 0, 1]);
});
