// Prisma's SQLite reads a word in double quotes as text if no column has that name; our drivers refuse it. So such
// words get single quotes. Rule: SQLite itself says which they are, on an empty database with the migrations so far.
import { messageOf } from "../../../base/thrown.js";
import type { Migration } from "../../../sql/migrations/migration.js";
import { quoted } from "../../../sql/text/quoted.js";
import { replaceStatements, type Statement, statementsIn, textOf } from "../../../sql/text/statements.js";
import { contentOf, type Token } from "../../../sql/text/tokens.js";
import type { Connection } from "../native/connection.js";
import { examine } from "../text/examine.js";

const UNKNOWN_WORD = /no such column: "([\s\S]*)" - should this be a string literal/;

/** A row of `sqlite_schema`. */
interface ViewOrTrigger {
  readonly type: string;
  readonly name: string;
  readonly tbl_name: string;
}

/** `db` has the schema before them. A migration that fails, and those after it, are left for the machine to report. */
export function withStandardQuotes(migrations: readonly Migration[], db: Connection): Migration[] {
  let hasFailed = false;
  db.exec("PRAGMA foreign_keys = OFF; BEGIN");
  return migrations.map((migration) => {
    const text = replaceStatements(migration.text, statementsIn(migration.text), (statement) => {
      if (hasFailed) return null;
      const corrected = correct(migration.text, statement, db);
      hasFailed = errorOf(() => db.exec(examine(corrected).sql)) !== null;
      return corrected;
    });
    return { ...migration, text };
  });
}

function correct(sql: string, statement: Statement, db: Connection): string {
  const changes = new Map(valuesIn(statement).map((token) => [token, inSingleQuotes(token)]));
  const candidates = statement.tokens.filter(({ text }) => text.startsWith('"'));
  const unknownWord = (changed: ReadonlyMap<Token, string>): string | undefined =>
    UNKNOWN_WORD.exec(compile(textOf(sql, statement, changed), statement, db) ?? "")?.[1];
  if (candidates.length === changes.size || statement.words[0] === "PRAGMA")
    return textOf(sql, statement, changes);
  for (let word = unknownWord(changes); word !== undefined; word = unknownWord(changes)) {
    // The same word may be a column elsewhere. The one that SQLite means is that whose backticks change the error.
    const meant = candidates.find(
      (token) =>
        !changes.has(token) &&
        contentOf(token) === word &&
        unknownWord(new Map(changes).set(token, `\`${word.replaceAll("`", "``")}\``)) === undefined,
    );
    if (meant === undefined) break;
    changes.set(meant, inSingleQuotes(meant));
  }
  return textOf(sql, statement, changes);
}

/** In a plain list of rows there are no columns. Asking SQLite about each of thousands of words would take minutes. */
function valuesIn({ tokens, words }: Statement): Token[] {
  const start = words.indexOf("VALUES");
  const isPlain =
    words[0] === "INSERT" && start > 0 && !words.some((word) => ["SELECT", "ON", "RETURNING"].includes(word));
  return isPlain ? tokens.slice(start).filter(({ text }) => text.startsWith('"')) : [];
}

/** Returns SQLite's error, if it has one. The names in a view or a trigger are looked up only when it is used. */
function compile(sql: string, { words }: Statement, db: Connection): string | null {
  if (!/^CREATE (?:VIEW|TRIGGER) /.test(words.slice(0, 3).join(" "))) return errorOf(() => db.prepare(sql));
  db.exec("SAVEPOINT trial");
  try {
    return errorOf(() => db.exec(sql)) ?? errorOfUsingNewest(db);
  } finally {
    db.exec("ROLLBACK TO trial; RELEASE trial");
  }
}

function errorOfUsingNewest(db: Connection): string | null {
  const [newest] = db.rows<ViewOrTrigger>(
    "SELECT type, name, tbl_name FROM sqlite_schema ORDER BY rowid DESC LIMIT 1",
  );
  return errorOfUsing(newest!, db);
}

/** Throws if a view or trigger of an existing database would fail whenever it is used. */
export function checkQuotes(db: Connection): void {
  const objects = db.rows<ViewOrTrigger>(
    "SELECT type, name, tbl_name FROM sqlite_schema WHERE type IN ('view', 'trigger')",
  );
  for (const object of objects) {
    const word = UNKNOWN_WORD.exec(errorOfUsing(object, db) ?? "")?.[1];
    if (word === undefined) continue;
    const where =
      object.type === "view" ? `its view ${object.name}` : `a trigger on its table ${object.tbl_name}`;
    throw new Error(
      `${where} has the text "${word}" in double quotes: create it again in the file, with single quotes`,
    );
  }
}

function errorOfUsing({ type, tbl_name: name }: ViewOrTrigger, db: Connection): string | null {
  const table = quoted(name);
  if (type === "view") return errorOf(() => db.prepare(`SELECT * FROM ${table}`));
  return errorsOfWriting(name, db).find((error) => UNKNOWN_WORD.test(error)) ?? null;
}

/** What SQLite says when it compiles each kind of write, with the defaults and triggers of the table. */
export function errorsOfWriting(name: string, db: Connection): string[] {
  const table = quoted(name);
  const columns = db.rows<{ name: string }>("SELECT name FROM pragma_table_info(?)", name);
  const uses = [
    `INSERT INTO ${table} DEFAULT VALUES`,
    `UPDATE ${table} SET ${columns.map(({ name }) => `${quoted(name)} = NULL`).join(", ")}`,
    `DELETE FROM ${table}`,
  ];
  return uses.flatMap((use) => errorOf(() => db.prepare(use)) ?? []);
}

function inSingleQuotes(token: Token): string {
  return `'${contentOf(token).replaceAll("'", "''")}'`;
}

export function errorOf(run: () => unknown): string | null {
  try {
    run();
    return null;
  } catch (error) {
    return messageOf(error);
  }
}
