// The checkpoints that the leader of one ballot writes, so that its successor knows how long leases still last. Rule:
// a renewal is not answered while the lease has a checkpoint from before it, or may still get one. Commands are
// numbered for that, because one whose outcome is unknown may be executed at any later time.
import type { KvCommand } from "../state/commands.js";
import type { GrantedLease, LeaseCheckpoint, Leases } from "../state/leases.js";

export interface CheckpointsPorts {
  /** Checkpoints in one command. */
  readonly batch: number;
  /** Whether the replica still leads with the ballot. */
  isLeading(): boolean;
  /** In the state as it is now. */
  leases(): Leases;
  /** Resolves with whether the command is known to be executed. */
  propose(command: KvCommand): Promise<boolean>;
}

interface Batch {
  /** By the number of the grant. */
  readonly checkpoints: Map<number, LeaseCheckpoint>;
  readonly written: Promise<void>;
}

export class LeaseCheckpoints {
  readonly #ballot: number;
  readonly #ports: CheckpointsPorts;
  /** Oldest first. They are written one after the other. */
  readonly #batches: Batch[] = [];
  /** The last of them, until it is proposed. */
  #open: Batch | null = null;
  #number = 0;

  constructor(ballot: number, ports: CheckpointsPorts) {
    this.#ballot = ballot;
    this.#ports = ports;
  }

  /** Resolves when the checkpoint is in the state, or the replica leads no longer. */
  write({ id, grant }: GrantedLease, remainingMs: number): Promise<void> {
    if (this.#open === null || this.#open.checkpoints.size === this.#ports.batch) {
      const checkpoints = new Map<number, LeaseCheckpoint>();
      const before = this.#batches.at(-1)?.written ?? Promise.resolve();
      this.#open = { checkpoints, written: before.then(() => this.#propose(checkpoints)) };
      this.#batches.push(this.#open);
    }
    this.#open.checkpoints.set(grant, { id, grant, remainingMs });
    return this.#open.written;
  }

  /** Whether the lease has a checkpoint, or may get one that is being written. */
  has({ id, grant }: GrantedLease): boolean {
    const isBeingWritten = this.#batches.some(({ checkpoints }) => checkpoints.has(grant));
    return isBeingWritten || this.#ports.leases().remainingMs(id) !== undefined;
  }

  async #propose(checkpoints: Batch["checkpoints"]): Promise<void> {
    const { isLeading, leases, propose } = this.#ports;
    if (this.#open?.checkpoints === checkpoints) this.#open = null;
    const number = Math.max(this.#number, leases().lastCheckpoint) + 1;
    this.#number = number;
    const ballot = this.#ballot;
    const command = { kind: "leaseCheckpoint", ballot, number, leases: [...checkpoints.values()] } as const;
    let isDone = false;
    // It has no effect if a later leader has begun, which this replica may not have noticed yet.
    while (!isDone && isLeading()) isDone = (await propose(command)) && leases().begun === ballot;
    this.#batches.shift();
  }
}
