// What the page shows of a real cluster: one entry for each member, which `npm start` returns as JSON at `/live`.

export interface LiveMember {
  readonly name: string;
  readonly clientUrl: string;
  /** Null if the member does not answer. */
  readonly status: {
    readonly isLeader: boolean;
    /** Grows with each election. */
    readonly round: number;
    readonly chosenUpTo: number;
    readonly appliedUpTo: number;
    readonly storeBytes: number;
    /** How long the answer took. */
    readonly latencyMs: number;
    readonly problems: readonly string[];
  } | null;
}
