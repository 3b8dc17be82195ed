// Recognizes the error of a statement that is written for the tables which migrations have yet to make.

/** What SQLite says of a statement for another schema. The group is the name of what it is about, if it gives one. */
const OF_ANOTHER_SCHEMA = [
  /no such (?:table|column|index): "?(?:\S*\.)?([^\s"]+)/,
  /has no column named (\S+)/,
  /table (?:\S*\.)?(\S+) has \d+ columns but/,
  /ON CONFLICT clause does not match()/,
];

/** Whether the `pending` migrations may put an end to the error. A name that none of them has is just a mistake. */
export function awaitsMigration(message: string, pending: readonly string[]): boolean {
  return OF_ANOTHER_SCHEMA.some((pattern) => {
    const name = pattern.exec(message)?.[1]?.toLowerCase();
    return name !== undefined && pending.some((sql) => sql.toLowerCase().includes(name));
  });
}
