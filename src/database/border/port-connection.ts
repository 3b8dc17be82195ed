// A lasting connection over the port. Its client gets its state with each answer, and sends that with each call, so any
// replica can continue it. Only a transaction, temporary tables or a rebuild's turn tie it to one, by a baton.

/** The guard of `table-rebuild.ts`, as its fields have it. */
export interface RebuildState {
  readonly created: readonly string[];
  readonly originals: readonly {
    readonly name: string;
    readonly to: string;
    readonly isOvertaken: boolean;
  }[];
  readonly spares: readonly string[];
  readonly state: string | null;
}

export interface PortConnectionState {
  /** As `encodeValues` writes them. */
  readonly values: string;
  readonly rebuild: RebuildState | null;
  /** These two are as in `transaction-state.ts`, but `levels` is null outside a transaction. */
  readonly levels: readonly (string | null)[] | null;
  readonly expectsRollback: boolean;
  readonly hasTemporaryObjects: boolean;
}

/** The field `connection` of a request. That of its answer is the new state. */
export interface PortConnectionCall {
  /** Random hex digits, for signals. */
  readonly id: string;
  readonly state: PortConnectionState;
  readonly stopsAtFirstRow: boolean;
  readonly queuedMs: number;
  readonly patienceMs: number | null;
}

/** The busy timeout of the package `sqlite3`. */
export const PATIENCE_MS = 1000;

/** `give-way` is `read-behind`, while a transaction of the client is silent on another replica. */
export type CallSignalName = "interrupt" | "read-behind" | "give-way";
