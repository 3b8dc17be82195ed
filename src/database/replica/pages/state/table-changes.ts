// When each table may last have changed, as versions of one replica's state. Live queries compare these with the
// version that they have seen. Rule: where nothing is known, everything counts as changed.

export class TableChanges {
  /** By name in lower case. It has only changes since `ofSchema`. */
  readonly #versions = new Map<string, number>();
  /** The last version in which anything may have changed, the schema included. */
  ofSchema: number;

  constructor(firstVersion: number) {
    this.ofSchema = firstVersion;
  }

  /** `tables` is that of the entry. */
  note(version: number, tables: readonly string[] | null): void {
    for (const table of tables ?? []) this.#versions.set(table.toLowerCase(), version);
    if (tables !== null) return;
    this.ofSchema = version;
    this.#versions.clear();
  }

  of(table: string): number {
    return this.#versions.get(table.toLowerCase()) ?? this.ofSchema;
  }
}
