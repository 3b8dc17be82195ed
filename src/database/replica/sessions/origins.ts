// Where a session comes from, and what follows from that.

export interface OriginPolicy {
  /** What operators know it by. */
  readonly label: string;
  /**
   * When its statements have no time limit. Exclusive work may use the database's own fetch, and nothing tells those
   * calls from the program's others.
   */
  readonly unlimited: "always" | "besideExclusiveWork" | "never";
  /** When `idleTransactionMs` ends its transaction. */
  readonly idleTimeout: "always" | "unlessUnlimited" | "never";
  /** Whether `maxAgeMs` applies to its reads. */
  readonly mayReadRecent: boolean;
  /** It writes in turns of its own, which last until the commit is applied, and for as long as foreign keys are off. */
  readonly writesAlone: boolean;
  /** A plain `BEGIN` cannot fail, because the turn is taken with the first statement. */
  readonly defersBegin: boolean;
  /** Its transactions see no rows that may get lost, because ORMs would hide an error of `ROLLBACK`. */
  readonly confirmsEachResult: boolean;
  /** Its statements come through the program's thread, so no synchronous write may wait for it (Y2). */
  readonly needsProgram: boolean;
  /** See `table-rebuild.ts`. */
  readonly watchesRebuilds: boolean;
  /** What its client should do after the loss of temporary tables. */
  readonly adviceAfterLoss: string;
}

/** A stream of this process. */
const PROGRAM: OriginPolicy = {
  label: "fetch",
  unlimited: "besideExclusiveWork",
  idleTimeout: "always",
  mayReadRecent: true,
  writesAlone: false,
  defersBegin: false,
  confirmsEachResult: false,
  needsProgram: true,
  watchesRebuilds: false,
  adviceAfterLoss: "open a new one",
};

export const POLICIES = {
  program: PROGRAM,
  /** A stream of a listener. */
  port: { ...PROGRAM, label: "port", unlimited: "never", mayReadRecent: false, needsProgram: false },
  /** A stream of a listener whose sockets are in the program's thread. */
  relayedPort: { ...PROGRAM, label: "port", unlimited: "never", mayReadRecent: false },
  /** The one connection of exclusive work. */
  migrator: {
    ...PROGRAM,
    label: "exclusively",
    unlimited: "always",
    idleTimeout: "never",
    mayReadRecent: false,
    writesAlone: true,
  },
  /** A connection of `database.sqlite3`. */
  lasting: {
    ...PROGRAM,
    label: "sqlite3",
    idleTimeout: "unlessUnlimited",
    defersBegin: true,
    confirmsEachResult: true,
    watchesRebuilds: true,
    adviceAfterLoss: "create them again",
  },
} satisfies Record<string, OriginPolicy>;

export type Origin = keyof typeof POLICIES;
