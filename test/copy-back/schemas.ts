// Random schemas, and random writes to them. Values come from small sets, so that ids are reused and collide.

import { quoted } from "../../src/sql/text/quoted.js";
import type { Dice } from "../../verify/dice.js";
import { type DrawnIndex, drawIndex, indexDefinition, indexStatements } from "./indexes.js";

export interface DrawnTable {
  readonly name: string;
  readonly kind: keyof typeof KEYS;
  readonly key: readonly string[];
  /** How the column `mail` is unique. All ways but `partial` ignore case, and that one leaves out 'm0'. */
  readonly unique: "no" | "REPLACE" | "IGNORE" | "expression" | "generated" | "partial";
  readonly references: DrawnReference[];
  /** Of the column `mail`. */
  readonly search: DrawnIndex;
}

export interface DrawnReference {
  readonly columns: readonly string[];
  readonly parent: DrawnTable;
  readonly onDelete: string;
}

const KEYS = { integer: ["id"], counted: ["id"], text: ["id"], composite: ["id", "part"], none: [] };
const NAMES = ["orders", "Select", 'a "b" (c', "it's; --", "größe\n?"];
const ODD_COLUMN = 'a, "value" ?';
const VALUES =
  `NULL 0 1 1.0 '1' X'31' '' X'' 'a' 'A' 'it''s' 0.1 0.30000000000000004 0.3 1.7976931348623157e308 5e-324
  9e999 -9e999 9223372036854775807 9223372036854775806 -9223372036854775808
        X'610062'||'' X'610063'||'' X'ff'||'' '😀'`.split(/\s+/);

export function drawTables(dice: Dice): DrawnTable[] {
  const tables = NAMES.slice(dice.below(4)).map((name): DrawnTable => {
    const kind = dice.pick(["integer", "counted", "text", "composite", "none"] as const);
    const unique = dice.pick([
      "no",
      "no",
      "no",
      "REPLACE",
      "IGNORE",
      "expression",
      "generated",
      "partial",
    ] as const);
    return { name, kind, key: KEYS[kind], unique, references: [], search: drawIndex(dice, name) };
  });
  for (const table of tables) {
    for (const prefix of ["first", "second"]) {
      const parent = dice.pick(tables);
      if (parent.kind === "none" || dice.chance(0.3)) continue;
      const onDelete = dice.weighted({ CASCADE: 6, "SET NULL": 2, "NO ACTION": 1 });
      table.references.push({ columns: parent.key.map((column) => `${prefix}_${column}`), parent, onDelete });
    }
  }
  return tables;
}

/** A trigger adds a row to `audit`, maintains a full-text index, or does both. */
export function drawSchema(dice: Dice, tables: readonly DrawnTable[]): string {
  const parts = tables.flatMap((table, i) => [
    drawDefinition(dice, table),
    indexOf(table, i),
    indexDefinition(table.search),
    drawTriggers(dice, table, i),
  ]);
  return `CREATE TABLE audit (what); ${parts.join("\n")}`;
}

function drawDefinition(dice: Dice, { name, kind, unique, references, search }: DrawnTable): string {
  const isStrict = dice.chance(0.3);
  const onConflict = dice.pick(["", "ON CONFLICT REPLACE", "ON CONFLICT IGNORE"]);
  const parts = {
    integer: [`id INTEGER PRIMARY KEY ${onConflict}`],
    counted: ["id INTEGER PRIMARY KEY AUTOINCREMENT"],
    text: [`id TEXT /* a, ( */ COLLATE NOCASE PRIMARY KEY ${onConflict}`],
    composite: ["id INT", "part INT"],
    none: [],
  }[kind] as string[];
  parts.push(
    `${quoted(ODD_COLUMN)} ${isStrict ? "ANY" : dice.pick(["", "TEXT COLLATE NOCASE", "REAL", "DECIMAL(5, 2)"])}`,
    `mail TEXT ${["REPLACE", "IGNORE"].includes(unique) ? `COLLATE NOCASE UNIQUE ON CONFLICT ${unique}` : ""}`,
    `loud TEXT AS (upper(mail)) ${dice.pick(["STORED", "VIRTUAL"])}`,
    "spare INT",
  );
  for (const { columns, parent } of references)
    parts.push(...columns.map((column) => `${column} ${parent.kind === "text" ? "TEXT" : "INT"}`));
  if (kind === "composite") parts.push(`PRIMARY KEY (id, part DESC) ${onConflict}`);
  for (const { columns, parent, onDelete } of references) {
    const target = quoted(parent.name) + dice.pick(["", `(${parent.key.join().toUpperCase()})`]);
    parts.push(`FOREIGN KEY (${columns}) REFERENCES ${target} ON DELETE ${onDelete}`);
  }
  const options = isStrict ? ["STRICT"] : [];
  if (kind !== "none" && kind !== "counted" && search.kind === "none" && dice.chance(0.4))
    options.push("WITHOUT ROWID");
  return `CREATE TABLE ${quoted(name)} (${parts.join(", ")}) ${options};`;
}

function indexOf({ name, unique }: DrawnTable, number: number): string {
  const start = `CREATE UNIQUE INDEX index${number} ON ${quoted(name)}`;
  if (unique === "expression") return `${start} (lower(trim(mail, ')')) DESC);`;
  if (unique === "partial") return `${start} (mail) WHERE ${quoted(name)}.mail <> 'm0' -- why\n;`;
  return unique === "generated" ? `${start} (loud);` : "";
}

function drawTriggers(dice: Dice, { name, search }: DrawnTable, number: number): string {
  const triggers = (["INSERT", "UPDATE", "DELETE"] as const).map((event) => {
    const audit = dice.chance(0.5) ? `INSERT INTO audit VALUES (${number});` : "";
    const indexing = indexStatements(search, event);
    const body = dice.chance(0.5) ? audit + indexing : indexing + audit;
    return body && `CREATE TRIGGER on_${event}${number} AFTER ${event} ON ${quoted(name)} BEGIN ${body} END;`;
  });
  return triggers.join("");
}

function drawKey(dice: Dice, { kind }: DrawnTable): string[] {
  const id = dice.below(7);
  if (kind === "none") return [];
  if (kind === "composite") return [String(id >> 1), String(id & 1)];
  return [kind === "text" ? `'${dice.pick(["k", "K"])}${id}'` : String(id === 6 ? 2n ** 60n + 1n : id)];
}

/** The key of one of its rows, or NULL. A text may be in another case. */
function drawParent(dice: Dice, { name, kind, key }: DrawnTable): string[] {
  const row = `FROM ${quoted(name)} ORDER BY ${key} LIMIT 1 OFFSET ${dice.below(5)}`;
  return key.map((column) => `(SELECT ${kind === "text" ? `upper(${column})` : column} ${row})`);
}

function drawMail(dice: Dice): string {
  return dice.chance(0.3) ? "NULL" : `'${dice.pick(["m", "M"])}${dice.below(9)}'`;
}

/** It means the same in the backup and after any change of the schema. */
export function drawCondition(dice: Dice): string {
  return dice.pick(["true", "mail IS NULL", `loud > 'M${dice.below(9)}'`, `loud < 'M${dice.below(9)}'`]);
}

export function drawInsert(dice: Dice, table: DrawnTable): string {
  const columns = [...table.key, ODD_COLUMN, "mail"];
  const values = [...drawKey(dice, table), dice.pick(VALUES), drawMail(dice)];
  for (const reference of table.references) {
    columns.push(...reference.columns);
    values.push(...drawParent(dice, reference.parent));
  }
  const rows = Array<string>(table.kind === "none" ? 1 + dice.below(3) : 1).fill(`(${values})`);
  return `INSERT OR IGNORE INTO ${quoted(table.name)} (${columns.map(quoted)}) VALUES ${rows}`;
}

export function drawUpdate(dice: Dice, { name, references }: DrawnTable): string {
  const change = dice.pick([
    `${quoted(ODD_COLUMN)} = ${dice.pick(VALUES)}`,
    `mail = ${drawMail(dice)}`,
    ...references.map(({ columns, parent }) => `(${columns}) = (${drawParent(dice, parent)})`),
  ]);
  return `UPDATE OR IGNORE ${quoted(name)} SET ${change} WHERE ${drawCondition(dice)}`;
}

export function drawDelete(dice: Dice, { name, kind }: DrawnTable): string {
  const condition = kind === "none" && dice.chance(0.5) ? "rowid % 2" : drawCondition(dice);
  return `DELETE FROM ${quoted(name)} WHERE ${condition}`;
}

export function drawWrite(dice: Dice, table: DrawnTable): string {
  return dice.pick([drawInsert, drawInsert, drawInsert, drawUpdate, drawUpdate, drawDelete])(dice, table);
}
