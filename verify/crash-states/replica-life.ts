// One life of everything that a replica opens: directory, log, machine and snapshots. Instead of a core, it is driven
// by turns that the test makes up.

import type { StateMachine } from "../../src/library/machine/machine.js";
import { REPLICA_SIZES } from "../../src/library/replica/sizes.js";
import { StateTransfer } from "../../src/library/replica/snapshots/state-transfer.js";
import { type Opened, open } from "../../src/library/replica/startup/open-directory.js";
import { DiskSpace } from "../../src/library/wal/disk-space.js";
import { readStored } from "../../src/library/wal/identity.js";
import type { Wal } from "../../src/library/wal/wal.js";
import type { PeerMessage } from "../../src/library/wire/peer-message.js";
import { encodeGenesis } from "../../src/paxos/cluster/genesis.js";
import type { Slot } from "../../src/paxos/terms/ballot.js";
import type { ChosenEntry } from "../../src/paxos/terms/message.js";
import { ManualClock } from "../../test/support/wal-life.js";
import type { Found, Turn } from "./fact.js";
import { Appending, CLUSTER, describeLog, HEARTBEAT_MS, hex, hexOf, type Life, SELF } from "./life.js";
import type { RecordingDisk } from "./recording-disk.js";

/** A machine for tests, whose state can be described as text. */
export interface MachineOfTest {
  readonly machine: StateMachine<never, unknown, never, unknown>;
  describe(): Promise<string>;
}

export interface ReplicaLifeOptions {
  readonly segmentBytes: number;
  readonly snapshotBytes: number;
  readonly tailBytes: number;
  readonly digit: string;
}

type OpenedMachine = Opened<never, unknown, never, unknown>;

export class ReplicaLife implements Life {
  readonly found: Found;
  readonly clock: ManualClock;
  readonly transfer: StateTransfer<never, unknown, never, unknown>;
  /** Messages that were sent and not looked at yet. */
  readonly sent: PeerMessage[];
  readonly failures: Error[];
  readonly #disk: RecordingDisk;
  readonly #opened: OpenedMachine;
  readonly #appending: Appending;
  #compactedUpTo: Slot;

  private constructor(
    disk: RecordingDisk,
    opened: OpenedMachine,
    found: Found,
    clock: ManualClock,
    appending: Appending,
    failures: Error[],
    tailBytes: number,
  ) {
    this.#disk = disk;
    this.#opened = opened;
    this.found = found;
    this.clock = clock;
    this.#appending = appending;
    this.sent = [];
    this.failures = failures;
    this.#compactedUpTo = found.compactedUpTo;
    this.transfer = new StateTransfer(opened, {
      clock,
      network: { send: (_, message) => void this.sent.push(message) },
      sizes: REPLICA_SIZES,
      tailBytes,
      post: (event) => {
        // There is no core that might need the log, so it can be dropped at once.
        if (event.kind !== "compact") return;
        disk.tell({ kind: "compacting", upTo: event.upTo });
        this.transfer.compactLog(event.upTo);
      },
      linked: () => [],
      positions: () => [],
      isWanted: (_, slot) => slot > opened.executor.appliedUpTo,
      isTrusted: () => true,
      onHealed: () => {},
      onInstalled: () => this.#held(),
      onEnded: () => {},
      onDeadline: () => {},
      onFault: (text) => void failures.push(new Error(String(text))),
      onBroken: (error) => void failures.push(error),
    });
  }

  static async start(
    disk: RecordingDisk,
    { machine, describe }: MachineOfTest,
    { segmentBytes, snapshotBytes, tailBytes, digit }: ReplicaLifeOptions,
  ): Promise<ReplicaLife> {
    disk.tell({ kind: "starting" });
    const clock = new ManualClock();
    const appending = new Appending(disk);
    const failures: Error[] = [];
    const onFailed = (error: Error) => void failures.push(error);
    const opened = await open(
      { disk, machine, release: async () => {} },
      {
        id: SELF,
        cluster: CLUSTER,
        clock,
        randomHex: (bytes) => hexOf(digit, bytes),
        segmentBytes,
        snapshotBytes,
        space: new DiskSpace(clock),
        heartbeatMs: HEARTBEAT_MS,
        replies: { resolve: () => {}, reject: (_, error) => onFailed(error) },
        toClose: [],
        onFault: (text) => onFailed(new Error(text)),
        onFailed,
      },
      await readStored(disk),
    );
    const { incarnation, diskId } = opened.identity;
    disk.tell({ kind: "started", incarnation, diskId });
    const { promised, chosenUpTo } = opened.recovered;
    const { compactedUpTo } = opened.wal;
    const { genesis } = opened.bootstrap;
    const found: Found = {
      incarnation,
      diskId,
      genesis: genesis === null ? "" : hex(encodeGenesis(genesis)),
      promised,
      compactedUpTo,
      held: opened.held.durable.held().slot,
      ...(await describeLog(opened.wal, { ...opened.recovered, compactedUpTo })),
      state: await describe(),
      chosenUpTo,
    };
    disk.tell({ kind: "recovered", found });
    const life = new ReplicaLife(disk, opened, found, clock, appending, failures, tailBytes);
    opened.listen({
      onSynced: ({ turn }) => {
        appending.onSynced(turn);
        life.#compacted();
        life.#commit();
      },
      onLogDamaged: (slot) => life.transfer.lost(slot),
      onCommitted: () => {
        life.#held();
        life.transfer.committed();
      },
      onCopied: () => {},
    });
    return life;
  }

  get wal(): Wal {
    return this.#opened.wal;
  }

  get proven(): number {
    return this.#appending.proven;
  }

  get appliedUpTo(): Slot {
    return this.#opened.executor.appliedUpTo;
  }

  append(turn: Turn): void {
    this.#appending.append(this.wal, turn);
  }

  /** These entries are known to be chosen, so the machine executes them. */
  execute(entries: readonly ChosenEntry[]): void {
    const { executor } = this.#opened;
    executor.enqueue(entries);
    executor.run();
    this.#commit();
  }

  /** Lets time pass, and everything happen that waits for it. */
  pass(ms: number): void {
    this.clock.advance(ms);
    this.#commit();
  }

  #commit(): void {
    this.#opened.committer.poke(this.clock.now());
  }

  #held(): void {
    const { committer, held } = this.#opened;
    this.#disk.tell({ kind: "held", slot: Math.max(committer.heldUpTo, held.durable.held().slot) });
  }

  #compacted(): void {
    const { compactedUpTo } = this.wal;
    if (compactedUpTo === this.#compactedUpTo) return;
    this.#compactedUpTo = compactedUpTo;
    this.#disk.tell({ kind: "compacted", upTo: compactedUpTo });
  }

  async close(): Promise<void> {
    this.transfer.stop();
    await this.transfer.close();
    await this.wal.close();
    await this.#opened.committer.finish(true);
    await this.#opened.held.durable.close();
  }
}
