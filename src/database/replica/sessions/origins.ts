// Where a session comes from, and what follows from that.

export const PROGRAM_OWNER = "";

export interface OriginPolicy {
  /** What operators know it by. */
  readonly label: string;
  /** Whose share of the workers and the memory it uses: the fingerprint of its token, or `PROGRAM_OWNER`. */
  readonly owner: string;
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
  /** It never gets a turn, so the engine has only a snapshot for it, to which nothing can be written. */
  readonly isReadOnly: boolean;
  /** See `table-rebuild.ts`. */
  readonly watchesRebuilds: boolean;
  /** What its client should do after the loss of temporary tables. */
  readonly adviceAfterLoss: string;
}

/** A stream of this process. */
const PROGRAM: OriginPolicy = {
  label: "fetch",
  owner: PROGRAM_OWNER,
  unlimited: "besideExclusiveWork",
  idleTimeout: "always",
  mayReadRecent: true,
  writesAlone: false,
  defersBegin: false,
  confirmsEachResult: false,
  needsProgram: true,
  isReadOnly: false,
  watchesRebuilds: false,
  adviceAfterLoss: "open a new one",
};

export const POLICIES = {
  program: PROGRAM,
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

/** The clients of one token on a port. */
export interface PortClients {
  readonly fingerprint?: string;
  readonly isReadOnly: boolean;
  /** The port's sockets are in the program's thread. */
  readonly isRelayed: boolean;
}

/** That of a stream or of a lasting connection, if it comes through a port. */
export function portPolicy(
  like: "program" | "lasting",
  { fingerprint = PROGRAM_OWNER, isReadOnly, isRelayed }: PortClients,
): OriginPolicy {
  return {
    ...POLICIES[like],
    label: "port",
    owner: fingerprint,
    unlimited: "never",
    mayReadRecent: false,
    needsProgram: isRelayed,
    isReadOnly,
  };
}
