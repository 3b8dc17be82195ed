// The cache of statements is limited by what they take, not by how many there are.
import assert from "node:assert/strict";
import { test } from "node:test";
import { driver } from "../../machines-for-tests.js";
import { Connection } from "./connection.js";
import { Recent } from "./recent.js";

/** The total length of the texts that are kept after 400 of this length. */
function keptOf(length: number): number {
  const kept = new Set<string>();
  const make = (text: string): string => {
    kept.add(text);
    return text;
  };
  const recent = new Recent(make, (text) => void kept.delete(text));
  for (let i = 0; i < 400; i += 1) recent.get(String(i).padEnd(length));
  return kept.size * length;
}

test("it keeps many short texts, few long ones, and none that is very long", () => {
  assert.equal(keptOf(50), 400 * 50);
  assert.equal(keptOf(40_000), 4 * 40_000);
  assert.equal(keptOf(1_000_000), 0);
});

test("a statement is not kept with a large value, if the driver holds on to that", () => {
  const connection = new Connection(driver, ":memory:");
  const statementFor = (value: Uint8Array) =>
    connection.use("SELECT length(?)", undefined, [value], (statement) => {
      statement.get(value);
      return statement;
    });
  const first = statementFor(new Uint8Array(100));
  assert.equal(statementFor(new Uint8Array(1 << 20)), first);
  assert.equal(statementFor(new Uint8Array(100)) === first, connection.isBetterSqlite);
  connection.close();
});
