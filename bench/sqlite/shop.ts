// The table and the statements of the benchmark, for replicas and for SQLite alone.
export const SCHEMA = "CREATE TABLE orders (id INTEGER PRIMARY KEY, item TEXT, at INTEGER)";
export const INSERT = "INSERT INTO orders (item, at) VALUES (?, ?)";
export const READ = "SELECT * FROM orders WHERE id = ?";
export const ITEM = "a box of green tea, gift-wrapped";

/** A random id of `rows` rows. */
export const anyOf = (rows: number): number => 1 + Math.floor(Math.random() * rows);
