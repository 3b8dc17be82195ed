// Finds the tables and triggers that SQLite accepts, but with which a replica would refuse the writes.
import { isUtf8 } from "node:buffer";
import { statementsIn } from "../../../sql/text/statements.js";
import { errorsOfWriting } from "../migrations/double-quotes.js";
import type { Connection } from "../native/connection.js";
import { storedFunctionsOf } from "../text/examine.js";
import { TIME_FUNCTIONS } from "./time-and-chance.js";

const FUNCTIONS = [...Object.keys(TIME_FUNCTIONS), "total_changes"];
const CALL = new RegExp(`\\b(?:${FUNCTIONS.join("|")})\\s*\\(`, "i");
const OF_ANOTHER_PROGRAM = /^(?:no such (?:function|collation)|unknown function)/;

interface FunctionCall {
  readonly name: string;
  /** In upper case. */
  readonly values: readonly string[];
}

/** Each begins with what it is about, such as "table orders". */
export function flawsOfSchema(db: Connection): string[] {
  const objects = db
    .rows<{ type: string; name: string; sql: string }>(
      "SELECT type, name, sql FROM sqlite_schema WHERE type <> 'view' AND sql IS NOT NULL",
    )
    .filter(({ sql }) => CALL.test(sql));
  const stored = objects.flatMap(({ type, sql }) => (type === "trigger" ? [] : storedFunctionsOf(sql)));
  return objects.flatMap(({ type, name, sql }) =>
    callsIn(sql)
      .flatMap((call) => flawOf(call, stored) ?? [])
      .map((flaw) => `${type} ${name} would make writes fail, because ${flaw}`),
  );
}

function flawOf({ name, values }: FunctionCall, stored: readonly string[]): string | null {
  if (name === "total_changes") return "total_changes() differs between replicas: remove it";
  if (values.includes("'LOCALTIME'") || values.includes("'UTC'"))
    return "'localtime' and 'utc' depend on the time zone of each replica: store UTC, and convert it in a query";
  const time = values[TIME_FUNCTIONS[name]!] || "'NOW'";
  if (!stored.includes(name) || !/^'(?:NOW|SUBSEC|SUBSECOND)'$/.test(time)) return null;
  return `${name}() cannot be given 'now' while an index or a generated column uses it: give it CURRENT_TIMESTAMP`;
}

function callsIn(sql: string): FunctionCall[] {
  const { words } = statementsIn(sql)[0]!;
  const calls: FunctionCall[] = [];
  const open: { name: string; values: string[] }[] = [];
  for (const [i, word] of words.entries()) {
    const values = open.at(-1)?.values ?? [];
    if (word === ")") calls.push(...open.splice(-1));
    else if (word === ",") values.push("");
    else values.push(`${values.pop()}${word}`);
    if (word === "(") open.push({ name: words[i - 1]!.toLowerCase(), values: [""] });
  }
  return calls.filter(({ name }) => FUNCTIONS.includes(name));
}

/** For a file that another program has written. An error says what is wrong with "it". */
export function checkUsable(db: Connection): void {
  const [flaw] = flawsOfSchema(db);
  if (flaw !== undefined) throw new Error(`its ${flaw}`);
  const columns = db.rows<{ name: string; bytes: Uint8Array }>(
    `SELECT t.name, CAST(t.name || '.' || c.name AS BLOB) AS bytes
     FROM sqlite_schema AS t CROSS JOIN pragma_table_xinfo(t.name) AS c WHERE t.type = 'table' AND t.rootpage > 0`,
  );
  const misnamed = columns.find(({ bytes }) => !isUtf8(bytes));
  if (misnamed !== undefined)
    throw new Error(
      `the name of its column ${Buffer.from(misnamed.bytes)} is not UTF-8: rename it in the file`,
    );
  for (const table of new Set(columns.map(({ name }) => name))) {
    const error = errorsOfWriting(table, db).find((text) => OF_ANOTHER_PROGRAM.test(text));
    if (error !== undefined)
      throw new Error(
        `its table ${table} cannot be written here (${error}): change it or its triggers in the file`,
      );
  }
}
