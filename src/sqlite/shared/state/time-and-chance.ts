// Replaces the functions of SQL that would differ between replicas. They get the time and the random numbers of the
// command, also in defaults, triggers and views, and in parameters.
import { Random } from "../../../base/random.js";
import type { StoredValue } from "../../../sql/queries/stored-value.js";
import { Connection } from "../native/connection.js";
import type { SqliteDriver } from "../native/driver.js";
import { storedFunctionsOf } from "../text/examine.js";
import { quickTime } from "./quick-times.js";

/** Who runs statements. */
export interface Moment {
  readonly now: number;
  /** Whether every replica runs them. */
  readonly isReplicated: boolean;
  /** Called when a statement first asks for a random number. */
  readonly generator: () => Random;
}

/**
 * For a command after `number` others. Only 32 bits of its seed are used, as in older logs. With those alone, random
 * keys would repeat after some 100,000 commands.
 */
export function generatorOf(number: number, random: () => number): Random {
  const generator = new Random(number);
  generator.state[0]! ^= random() * 2 ** 32;
  for (let i = 0; i < 15; i += 1) generator.next();
  return generator;
}

/** With the position of their first time value. */
export const TIME_FUNCTIONS: Readonly<Record<string, number>> = {
  date: 0,
  time: 0,
  datetime: 0,
  julianday: 0,
  unixepoch: 0,
  strftime: 1,
  timediff: 0,
};
const NOW = /^now(?:\0|$)/i;
/** In place of a time value, it means the present too. */
const SUBSECOND = /^subsec(?:ond)?(?:\0|$)/i;
const OF_ZONE = /^(?:localtime|utc)(?:\0|$)/i;
/** As in SQLite. */
const MOST_BLOB_BYTES = 1e9;

export class TimeAndChance {
  readonly #connection: Connection;
  readonly #driver: SqliteDriver;
  /** Has SQLite's own functions. */
  #original: Connection | null = null;
  #moment: Moment = { now: 0, isReplicated: false, generator: () => generatorOf(0, Math.random) };
  #generator: Random | null = null;
  /** Functions whose results are in an index. SQLite computes them again, and must get the same. */
  #stored: ReadonlySet<string> = new Set();
  /** Those that were asked for the present in this moment. */
  #asked: string[] = [];

  constructor(connection: Connection, driver: SqliteDriver) {
    this.#connection = connection;
    this.#driver = driver;
    connection.define("current_timestamp", false, () => this.#present().slice(0, 19).replace("T", " "));
    connection.define("current_date", false, () => this.#present().slice(0, 10));
    connection.define("current_time", false, () => this.#present().slice(11, 19));
    for (const [name, at] of Object.entries(TIME_FUNCTIONS))
      connection.define(
        name,
        true,
        (...values) => quickTime(name, at, values) ?? this.#time(name, at, values),
      );
    connection.define("random", false, () => (BigInt(this.#bits() | 0) << 32n) | BigInt(this.#bits()));
    connection.define("randomblob", false, (length) => this.#blob(Math.trunc(Number(length)) || 1));
    connection.define("total_changes", false, () => {
      throw new Error("total_changes() differs between replicas: use the changes that run() returns");
    });
  }

  get moment(): Moment {
    return this.#moment;
  }

  /** Whether a statement has asked for a random number in this moment. */
  get hasDrawn(): boolean {
    return this.#generator !== null;
  }

  begin(moment: Moment): void {
    this.#moment = moment;
    this.#generator = null;
    if (this.#asked.length > 0) this.#asked = [];
  }

  /** Call this when the schema has changed. */
  learnSchema(): void {
    const schema = this.#connection.rows<{ sql: string }>(
      "SELECT sql FROM sqlite_schema WHERE type IN ('table', 'index') AND sql IS NOT NULL",
    );
    this.#stored = new Set(schema.flatMap(({ sql }) => storedFunctionsOf(sql)));
  }

  /** Like `checkStored`, but for a statement that has just changed the schema. */
  checkNewSchema(): void {
    if (this.#asked.length === 0) return;
    this.learnSchema();
    this.checkStored();
  }

  /** Throws if the present may have got into an index in this moment. */
  checkStored(): void {
    const name = this.#asked.find((asked) => this.#stored.has(asked));
    if (name === undefined) return;
    throw new Error(
      `${name}() cannot be given 'now', because an index or a generated column uses it: give it CURRENT_TIMESTAMP`,
    );
  }

  close(): void {
    this.#original?.close();
  }

  #present(): string {
    return new Date(this.#moment.now).toISOString();
  }

  #time(name: string, at: number, values: StoredValue[]): unknown {
    if (this.#moment.isReplicated && values.slice(at + 1).some((value) => matches(OF_ZONE, value))) {
      throw new Error(
        "'localtime' and 'utc' depend on the time zone of each replica: store UTC, and convert it in a query",
      );
    }
    if (name === "timediff") {
      for (const [i, value] of values.entries()) if (matches(NOW, value)) values[i] = this.#ask(name);
    } else if (values.length === at || matches(NOW, values[at])) values[at] = this.#ask(name);
    else if (matches(SUBSECOND, values[at])) values.splice(at, 0, this.#ask(name));
    this.#original ??= new Connection(this.#driver, ":memory:");
    const sql = `SELECT ${name}(${values.map(() => "?").join()}) AS value`;
    return (this.#original.statement(sql, { bigints: true }).get(...values) as { value: unknown }).value;
  }

  #ask(name: string): string {
    if (this.#moment.isReplicated && !this.#asked.includes(name)) this.#asked.push(name);
    this.checkStored();
    return this.#present();
  }

  #bits(): number {
    this.#generator ??= this.#moment.generator();
    return this.#generator.below(2 ** 32);
  }

  #blob(length: number): Uint8Array {
    if (length > MOST_BLOB_BYTES) throw new RangeError("string or blob too big");
    const bytes = Buffer.allocUnsafe(Math.max(1, length) + 3);
    for (let at = 0; at + 4 <= bytes.length; at += 4) bytes.writeUInt32LE(this.#bits(), at);
    return bytes.subarray(0, -3);
  }
}

/** SQLite reads a blob as text here. */
function matches(pattern: RegExp, value: StoredValue | undefined): boolean {
  if (typeof value === "string") return pattern.test(value);
  return ArrayBuffer.isView(value) && pattern.test(String.fromCharCode(...value.subarray(0, 16)));
}
