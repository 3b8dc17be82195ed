// Events of a store, for its mark and for whoever waits for it.

export interface StoreWatch {
  condemn(reason: string): Promise<void>;
  closed(): Promise<void>;
  /** Called before and after reads that may crash the process. Never throws. */
  risks?(isInProgress: boolean): void;
  /** Another slice of a long operation is complete. */
  goesOn?(): void;
  /** A commit has become durable after this many milliseconds. */
  committed?(ms: number): void;
}

export const UNWATCHED: StoreWatch = { condemn: () => Promise.resolve(), closed: () => Promise.resolve() };
