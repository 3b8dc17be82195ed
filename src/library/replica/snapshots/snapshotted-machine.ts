// Makes a volatile machine durable: its state is kept in snapshot files, and a start replays the log from the newest
// intact one on. Rule: two snapshots are kept, and the log from the older one on, in case the newer one is damaged. One
// that another replica is fetching is kept too while there is disk space.
import { assert } from "../../../base/assert.js";
import type { CancelSignal } from "../../../base/cancel.js";
import { versionInForce } from "../../../paxos/cluster/roster.js";
import type { Slot } from "../../../paxos/terms/ballot.js";
import { begun } from "../../machine/begun-snapshot.js";
import {
  type DurableState,
  type MachineControl,
  type Stamp,
  StateCorrupt,
  type StateMachine,
} from "../../machine/machine.js";
import { StateNotHeld } from "../state/committer.js";
import { decodeMeta } from "../state/meta.js";
import type { SnapshotFiles } from "./files.js";
import { SnapshotDamaged } from "./format.js";

/** How long copying the state may block the event loop at a time. */
const SLICE_MS = 5;

interface HeldState {
  readonly slot: Slot;
  readonly meta: Uint8Array;
}

export interface CopyingPorts {
  readonly now: () => number;
  /** Lets other work run. */
  readonly pause: () => Promise<void>;
  /** `isCopying` has become false. */
  readonly onCopied: () => void;
  readonly beforeWriting: () => Promise<void>;
}

const NONE = new Uint8Array(0);
const NOTHING: HeldState = { slot: 0, meta: new Uint8Array(0) };

export class SnapshottedMachine<Command, Result, Query, Answer>
  implements StateMachine<Command, Result, Query, Answer>, DurableState
{
  readonly #machine: StateMachine<Command, Result, Query, Answer>;
  readonly #files: SnapshotFiles;
  readonly #ports: CopyingPorts;
  readonly durable: DurableState;
  readonly sharesNothing: boolean;
  readonly control: MachineControl | undefined;
  /** The state is being copied in several steps, so no command may be applied. */
  isCopying: boolean;
  readonly applyInSteps?: (command: Command, slot: number) => Iterator<unknown, Result>;
  readonly digest?: (protocolVersion?: number) => number;
  readonly digestInSteps?: (protocolVersion?: number) => Iterator<unknown, number>;
  readonly grows?: (command: Command) => boolean;
  readonly proposed?: (bytes: Uint8Array) => Command | null;
  #held: HeldState;
  #uncommittedBytes: number;
  #commit: Promise<void> | null;

  private constructor(
    machine: StateMachine<Command, Result, Query, Answer>,
    files: SnapshotFiles,
    ports: CopyingPorts,
    held: HeldState,
  ) {
    this.#machine = machine;
    this.#files = files;
    this.#ports = ports;
    this.durable = this;
    this.sharesNothing = machine.sharesNothing === true;
    this.control = machine.control;
    this.isCopying = false;
    if (machine.applyInSteps !== undefined)
      this.applyInSteps = (command, slot) => machine.applyInSteps!(command, slot);
    if (machine.digest !== undefined) this.digest = (version) => machine.digest!(version);
    if (machine.digestInSteps !== undefined)
      this.digestInSteps = (version) => machine.digestInSteps!(version);
    if (machine.grows !== undefined) this.grows = (command) => machine.grows!(command);
    if (machine.proposed !== undefined) this.proposed = (bytes) => machine.proposed!(bytes);
    this.#held = held;
    this.#uncommittedBytes = 0;
    this.#commit = null;
  }

  /** Restores the newest intact snapshot into `machine`, which must be new and empty. */
  static async open<C, R, Q, A>(
    machine: StateMachine<C, R, Q, A>,
    files: SnapshotFiles,
    ports: CopyingPorts,
  ): Promise<SnapshottedMachine<C, R, Q, A>> {
    assert(machine.durable === undefined, "a durable machine keeps its own state");
    return new SnapshottedMachine(machine, files, ports, await restoreNewest(machine, files));
  }

  /** The log is needed after this slot, where a start continues if the newest snapshot is damaged. 0: all of it. */
  get secondSlot(): Slot {
    return this.#files.all.at(-2)?.slot ?? 0;
  }

  encode(command: Command, stamp?: Stamp): Uint8Array {
    return this.#machine.encode(command, stamp);
  }

  decode(bytes: Uint8Array): Command {
    const command = this.#machine.decode(bytes);
    this.#uncommittedBytes += bytes.length;
    return command;
  }

  apply(command: Command, slot: number): Result {
    return this.#machine.apply(command, slot);
  }

  query(query: Query, signal?: CancelSignal, now?: number): Answer | Promise<Answer> {
    return this.#machine.query(query, signal, now);
  }

  snapshot(): AsyncIterable<Uint8Array> {
    return this.#machine.snapshot();
  }

  restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    return this.#machine.restore(chunks);
  }

  held(): HeldState {
    return this.#held;
  }

  /** Rejects with `StateNotHeld` if the machine fails to give its state, which is then only in the log. */
  async commit(slot: Slot, meta: Uint8Array): Promise<void> {
    assert(this.#commit === null, "one commit at a time");
    const bytes = this.#uncommittedBytes;
    this.#uncommittedBytes = 0;
    this.#commit = this.#write(
      { slot, meta: meta.slice() },
      this.#copy(versionInForce(decodeMeta(meta)?.roster ?? null)),
    );
    try {
      await this.#commit;
    } catch (error) {
      // If the machine has failed, the next attempt waits for as many new commands.
      if (!(error instanceof StateNotHeld)) this.#uncommittedBytes += bytes;
      throw error;
    } finally {
      this.#commit = null;
    }
  }

  async #write(state: HeldState, copy: Promise<AsyncIterableIterator<Uint8Array>>): Promise<void> {
    const chunks = await copy;
    try {
      await this.#ports.beforeWriting();
      // After an installation the file is already there: the state after a slot is the same on every replica.
      if (this.#files.newest?.slot !== state.slot) await this.#files.write(state.slot, state.meta, chunks);
    } finally {
      await chunks.return?.();
    }
    this.#held = state;
    await this.#files.removeOld();
  }

  /** A copy of the state at the time of the call. */
  async #copy(protocolVersion: number): Promise<AsyncIterableIterator<Uint8Array>> {
    const { now, pause, onCopied } = this.#ports;
    if (this.#machine.snapshotInSteps === undefined) return notHeldOf(() => this.#machine.snapshot());
    const copy: Uint8Array[] = [];
    try {
      let until = now() + SLICE_MS;
      for (const chunk of this.#machine.snapshotInSteps(protocolVersion)) {
        copy.push(chunk.slice());
        if (now() < until) continue;
        this.isCopying = true;
        await pause();
        until = now() + SLICE_MS;
      }
    } catch (error) {
      throw notHeld(error);
    } finally {
      if (this.isCopying) {
        this.isCopying = false;
        onCopied();
      }
    }
    return eachOf(copy);
  }

  uncommittedBytes(): number {
    return this.#uncommittedBytes;
  }

  async close(): Promise<void> {
    // The caller of `commit` handles its failure.
    await Promise.allSettled([this.#commit]);
  }
}

/** A corrupt state is different: it stops the replica. */
function notHeld(error: unknown): unknown {
  return error instanceof StateCorrupt ? error : new StateNotHeld(error);
}

/** Marks errors of the machine, to tell them from those of the disk. */
function notHeldOf(
  snapshot: () => Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
): AsyncIterableIterator<Uint8Array> {
  let chunks: Iterable<Uint8Array> | AsyncIterable<Uint8Array>;
  try {
    chunks = snapshot();
  } catch (error) {
    throw notHeld(error);
  }
  return begun(passOn(chunks));
}

async function* passOn(chunks: Iterable<Uint8Array> | AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  try {
    yield* chunks;
  } catch (error) {
    throw notHeld(error);
  }
}

/** Releases the memory of each chunk once it is taken. */
async function* eachOf(chunks: Uint8Array[]): AsyncGenerator<Uint8Array> {
  for (let i = 0; i < chunks.length; i += 1) {
    const chunk = chunks[i]!;
    chunks[i] = NONE;
    yield chunk;
  }
}

async function restoreNewest<C, R, Q, A>(
  machine: StateMachine<C, R, Q, A>,
  files: SnapshotFiles,
): Promise<HeldState> {
  let isUntouched = true;
  for (let info = files.newest; info !== null; info = files.newest) {
    try {
      const { meta, chunks } = await files.load(info);
      isUntouched = false;
      await machine.restore(chunks);
      return { slot: info.slot, meta };
    } catch (error) {
      if (!(error instanceof SnapshotDamaged)) throw error;
      await files.setAside(info);
      if (!isUntouched && files.newest === null) throw error;
    }
  }
  return NOTHING;
}
