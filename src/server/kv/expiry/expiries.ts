// The expired leases that the leader of one ballot is ending. Rule: once its expiry is proposed, a lease is never
// renewed at that ballot, because the command may still be chosen. That outlasts a snapshot which replaces the state.
import type { KvCommand } from "../state/commands.js";
import type { GrantedLease } from "../state/leases.js";

export interface ExpiriesPorts {
  /** Whether the replica still leads with the ballot. */
  isLeading(): boolean;
  /** In the state as it is now. */
  exists(lease: GrantedLease): boolean;
  /** Resolves with whether the command is known to be executed. */
  propose(command: KvCommand): Promise<boolean>;
}

export class Expiries {
  readonly ballot: number;
  readonly #ports: ExpiriesPorts;
  /** By the number of the grant, because a snapshot brings other objects for the same leases. */
  readonly #grants = new Set<number>();
  #waiting: (() => void)[] = [];

  constructor(ballot: number, ports: ExpiriesPorts) {
    this.ballot = ballot;
    this.#ports = ports;
  }

  get size(): number {
    return this.#grants.size;
  }

  has({ grant }: GrantedLease): boolean {
    return this.#grants.has(grant);
  }

  async end(leases: readonly GrantedLease[]): Promise<void> {
    const { isLeading, exists, propose } = this.#ports;
    for (const { grant } of leases) this.#grants.add(grant);
    const command = { kind: "leaseExpiry", ballot: this.ballot, leases } as const;
    let isDone = false;
    // Each names the very lease that has expired, so repeating it does no harm.
    while (!isDone && isLeading()) isDone = (await propose(command)) && !leases.some(exists);
    for (const { grant } of leases) this.#grants.delete(grant);
    this.wake();
  }

  /** Resolves when some of them have ended, or on `wake`. */
  changed(): Promise<void> {
    return new Promise((resolve) => this.#waiting.push(resolve));
  }

  wake(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const resolve of waiting) resolve();
  }
}
