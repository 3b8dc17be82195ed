// Random full-text indexes of the column `mail`, in the forms that SQLite's manual describes, and their check.
import assert from "node:assert/strict";
import type { TestDatabase } from "../../src/cli/copy-back/rows/databases-for-tests.js";
import { quoted } from "../../src/sql/text/quoted.js";
import type { Dice } from "../../verify/dice.js";

/** `partial` leaves out some rows. `manual` has no triggers: the application rebuilds it. */
const KINDS = ["none", "none", "external", "partial", "manual", "own", "contentless"] as const;

export interface DrawnIndex {
  readonly kind: (typeof KINDS)[number];
  /** Both are quoted. */
  readonly name: string;
  readonly table: string;
}

export function drawIndex(dice: Dice, table: string): DrawnIndex {
  return { kind: dice.pick(KINDS), name: quoted(`search ${table}`), table: quoted(table) };
}

export function indexDefinition({ kind, name, table }: DrawnIndex): string {
  if (kind === "none") return "";
  const content = kind === "own" ? "" : `, content = ${kind === "contentless" ? "''" : table}`;
  return `CREATE VIRTUAL TABLE ${name} USING fts5(mail${content});`;
}

function isIndexed({ kind }: DrawnIndex, row: string): string {
  return kind === "partial" ? `upper(${row}.mail) < 'M5'` : "true";
}

/** For the body of a trigger. */
export function indexStatements(index: DrawnIndex, event: "INSERT" | "UPDATE" | "DELETE"): string {
  const { kind, name } = index;
  if (kind === "none" || kind === "manual") return "";
  const learn = `INSERT INTO ${name} (rowid, mail) SELECT new.rowid, new.mail WHERE ${isIndexed(index, "new")};`;
  const forget =
    kind === "own"
      ? `DELETE FROM ${name} WHERE rowid = old.rowid;`
      : `INSERT INTO ${name} (${name}, rowid, mail) SELECT 'delete', old.rowid, old.mail WHERE ${isIndexed(index, "old")};`;
  return { INSERT: learn, UPDATE: forget + learn, DELETE: forget }[event];
}

/** What the application runs after its writes. */
export function rebuilding({ kind, name }: DrawnIndex): string {
  return kind === "manual" ? `INSERT INTO ${name} (${name}) VALUES ('rebuild')` : "";
}

/** What the operator must run if the table was dropped. */
export function emptying({ kind, name }: DrawnIndex): string {
  if (kind === "own") return `DELETE FROM ${name}`;
  return kind === "contentless" ? `INSERT INTO ${name} (${name}) VALUES ('delete-all')` : "";
}

export async function assertIntact(database: TestDatabase, index: DrawnIndex): Promise<void> {
  const { kind, name, table } = index;
  if (kind === "none") return;
  const comparesContent = Number(kind === "external" || kind === "manual");
  await database.run(`INSERT INTO ${name} (${name}, rank) VALUES ('integrity-check', ${comparesContent})`);
  const mails = JSON.stringify(Array.from({ length: 9 }, (_, i) => `m${i}`));
  assert.equal(
    await database.text(
      `SELECT value, hit.rowid FROM json_each('${mails}'), ${name}(value) AS hit ORDER BY 1, 2`,
    ),
    await database.text(
      `SELECT lower(mail), rowid FROM ${table} WHERE mail NOT NULL AND ${isIndexed(index, table)} ORDER BY 1, 2`,
    ),
  );
}
