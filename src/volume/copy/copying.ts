// What the copies into and out of a volume have in common.

export interface Copied {
  /** The names of all but directories. */
  files: number;
  bytes: number;
  /** The paths of special files that were left out. */
  readonly skipped: string[];
}

/** The message says what the user can do. */
export class CopyFailed extends Error {}
