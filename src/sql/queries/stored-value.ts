// The values of SQL in JavaScript.

/** What SQLite stores, and passes to a function. Integers are bigints. */
export type StoredValue = null | number | bigint | string | Uint8Array;
