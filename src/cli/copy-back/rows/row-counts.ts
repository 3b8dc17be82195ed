// How often a live table without a key has certain rows. Their rowids say nothing: SQLite reuses and renumbers them.
import { quoted } from "../../../sql/text/quoted.js";
import type { Match } from "./catalog.js";
import { imageOf, inMain } from "./expressions.js";
import type { Session } from "./session.js";

const SCAN_ROWS = 10_000;

export class RowCounts {
  readonly #session: Session;
  readonly #match: Match;
  readonly #name: string;
  /** Counts of earlier scans stand for zero, because resetting all of them could take too long for one statement. */
  #scan = 0;

  constructor(session: Session, match: Match, id: number) {
    this.#session = session;
    this.#match = match;
    this.#name = `temp._synod_counts_${id}`;
  }

  async create(): Promise<void> {
    await this.#session.run([`CREATE TABLE ${this.#name} (image PRIMARY KEY, scan, count) WITHOUT ROWID`]);
  }

  /** From the next `refresh` on, it also counts the rows whose images the query returns. */
  async track(images: string): Promise<void> {
    await this.#session.run([`INSERT OR IGNORE INTO ${this.#name} (image) ${images}`]);
  }

  /** Reads the whole live table. */
  async refresh(): Promise<void> {
    const { table, stored } = this.#match;
    const rowid = `live.${quoted(table.rowid!)}`;
    this.#scan += 1;
    for (let start: unknown = -(2n ** 63n); start !== undefined;) {
      const rest = `FROM ${inMain(table)} AS live WHERE ${rowid} >= ${start} ORDER BY ${rowid}`;
      const [, next] = await this.#session.run([
        `UPDATE ${this.#name} SET count = iif(scan = ${this.#scan}, count, 0) + times, scan = ${this.#scan}
        FROM (SELECT found, count(*) AS times
          FROM (SELECT ${imageOf("live", stored)} AS found ${rest} LIMIT ${SCAN_ROWS}) GROUP BY found)
        WHERE image = found`,
        `SELECT ${rowid} ${rest} LIMIT 1 OFFSET ${SCAN_ROWS}`,
      ]);
      start = next!.rows[0]?.[0];
    }
  }

  /** An expression for the image if the table has that many such rows, and otherwise NULL. */
  imageIfPresent(image: string, times: string): string {
    return `(SELECT image FROM ${this.#name} WHERE image = ${image} AND scan = ${this.#scan} AND count >= ${times})`;
  }
}
