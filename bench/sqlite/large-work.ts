// The table of a large database, and the heavy work on it, for replicas and for a plain file.

export const ROWS_PER_MEGABYTE = 4000;

export function filling(rows: number): string {
  return `CREATE TABLE visits (id INTEGER PRIMARY KEY, at INTEGER);
    CREATE TABLE orders (id INTEGER PRIMARY KEY, customer INTEGER, note TEXT);
    WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${rows})
    INSERT INTO orders SELECT i, abs(random() % 100000), hex(randomblob(119)) FROM n`;
}

/** What `.dump` writes: one transaction, with a statement for each row. */
function dumpOf(rows: number): string {
  const note = "x".repeat(100);
  const inserts = Array.from({ length: rows }, (_, id) => `INSERT INTO imported VALUES(${id},'${note}');`);
  return `BEGIN; CREATE TABLE imported (id INTEGER PRIMARY KEY, note TEXT); ${inserts.join("\n")} COMMIT;`;
}

/** Scripts for a table of so many rows, to be run in this order. */
export const WORK: Readonly<Record<string, (rows: number) => string>> = {
  "a report": () => "SELECT customer % 100, count(*), sum(length(note)) FROM orders GROUP BY 1",
  "a table rebuild": () => `BEGIN;
    CREATE TABLE rebuilt (id INTEGER PRIMARY KEY, customer INTEGER NOT NULL, note TEXT);
    INSERT INTO rebuilt SELECT id, customer, note FROM orders;
    DROP TABLE orders;
    ALTER TABLE rebuilt RENAME TO orders;
    COMMIT`,
  "`CREATE INDEX`": () => "CREATE INDEX by_customer ON orders (customer)",
  "deleting a quarter of the rows": (rows) => `DELETE FROM orders WHERE id <= ${rows / 4}`,
  "`VACUUM`": () => "VACUUM",
  "an import of a dump": (rows) => dumpOf(rows / 40),
};
