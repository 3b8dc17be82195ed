// A migration as the program has it, as it runs, and as it is recognized.
import { crc32 } from "node:zlib";
import type { MigrationLabel } from "../../library/for-products/machines.js";
import { replaceStatements, type Statement, statementsIn } from "../text/statements.js";
import { contentOf, type Token } from "../text/tokens.js";

export interface WrittenMigration {
  readonly sql: string;
  /** Only those of a folder have one. */
  readonly label?: MigrationLabel | undefined;
  /** SHA-256 of its file as it is, with any mix of line ends. */
  readonly fileHash?: string;
}

export interface Migration extends WrittenMigration {
  /** What runs: `sql` without the statements that are the replica's business, and with standard quotes. */
  readonly text: string;
  /** The same for `sql` and `text`. */
  readonly sum: number;
}

/** They tune the file or the connection, and change no row. */
const TUNING_PRAGMAS = [
  "ANALYSIS_LIMIT",
  "AUTO_VACUUM",
  "BUSY_TIMEOUT",
  "CACHE_SIZE",
  "JOURNAL_MODE",
  "MMAP_SIZE",
  "OPTIMIZE",
  "PAGE_SIZE",
  "SYNCHRONOUS",
  "TEMP_STORE",
  "WAL_CHECKPOINT",
];

export function migrationOf({ sql, label }: WrittenMigration): Migration {
  const statements = statementsIn(sql);
  const idle = idleAmong(statements);
  const text = replaceStatements(sql, statements, (statement) => (idle.has(statement) ? "" : null));
  const words = statements
    .filter((statement) => !idle.has(statement))
    .map(({ tokens }) => tokens.map(essenceOf).join(" "));
  return { sql, label, text, sum: crc32(words.join(";")) };
}

/** Comments, spacing, line ends and a byte-order mark make no difference. */
export function sumOf(sql: string): number {
  return migrationOf({ sql }).sum;
}

/** One pragma has no effect within a transaction of the migration, and the other only within or right before one. */
export function withoutIdlePragmas(sql: string): string {
  let isInTransaction = false;
  const statements = statementsIn(sql);
  return replaceStatements(sql, statements, (statement) => {
    const { words } = statement;
    if (["BEGIN", "COMMIT", "END"].includes(words[0]!)) isInTransaction = words[0] === "BEGIN";
    if (words[0] !== "PRAGMA") return null;
    if (isInTransaction) return words.includes("FOREIGN_KEYS") ? "" : null;
    const next = statements.slice(statements.indexOf(statement)).find((later) => later.words[0] !== "PRAGMA");
    const isBeforeTransaction = ["BEGIN", "SAVEPOINT"].includes(next?.words[0] ?? "");
    return words.includes("DEFER_FOREIGN_KEYS") && !isBeforeTransaction ? "" : null;
  });
}

/** Other migrators run these. Here a migration is a transaction already, and the replica manages the file. */
function idleAmong(statements: readonly Statement[]): Set<Statement> {
  const begins = statements.some(({ words }) => words[0] === "BEGIN");
  const isIdle = ({ words }: Statement): boolean => {
    const [verb, name = ""] = words;
    if (verb === "PRAGMA") return TUNING_PRAGMAS.includes(name);
    if (verb === "VACUUM") return !words.includes("INTO");
    return verb === "BEGIN" || verb === "COMMIT" || (verb === "END" && begins);
  };
  return new Set(statements.filter(isIdle));
}

/** The kind of quotes does not count, because they are corrected before a migration of Prisma runs. */
function essenceOf(token: Token): string {
  return /^['"]/.test(token.text) ? JSON.stringify(contentOf(token).replaceAll("\r\n", "\n")) : token.text;
}
