// A store from its opening to its closing, and a twin that is always at the same slot of the log.
import assert from "node:assert/strict";
import { SINCE } from "../../src/base/protocol-versions.js";
import { StateClosed } from "../../src/library/machine/machine.js";
import { KvMachine } from "../../src/server/kv/machine.js";
import { BadSnapshot } from "../../src/server/kv/persistence/snapshot.js";
import { MemoryRecordStore } from "../../src/server/kv/records/memory-record-store.js";
import { encodeAnswer } from "../../src/server/kv/requests/answer-codec.js";
import type { Scene } from "./scene.js";

export const META = new Uint8Array(0);

export class Life {
  readonly #scene: Scene;
  readonly machine: KvMachine;
  /** Executes the commands in memory, with the default sizes, and never frees anything. */
  readonly twin: KvMachine;
  slot = 0;
  /** Of the last compaction that the store has executed, or is getting with a snapshot. */
  compactRevision = 0;
  /** Grows when an install begins, and when it ends. */
  installs = 0;
  isClosed = false;
  #isBusy = false;

  private constructor(scene: Scene, machine: KvMachine, twin: KvMachine) {
    this.#scene = scene;
    this.machine = machine;
    this.twin = twin;
    this.#follow(machine.held().slot);
  }

  static async of(scene: Scene, machine: KvMachine): Promise<Life> {
    return new Life(scene, machine, await KvMachine.open(new MemoryRecordStore()));
  }

  /** It is open, and neither in a command nor in an install. */
  get canSend(): boolean {
    return !this.isClosed && !this.#isBusy;
  }

  /** The store has got to `slot`. */
  #follow(slot: number): void {
    while (this.slot < slot) {
      this.slot += 1;
      const { command } = this.#scene.commands.at(this.slot);
      const { kind } = this.twin.apply(command);
      if (command.kind === "compact" && kind === "compact") this.compactRevision = command.request.revision;
    }
  }

  async execute(): Promise<void> {
    const { machine } = this;
    const slot = this.slot + 1;
    const { command, result } = this.#scene.commands.at(slot);
    this.#isBusy = true;
    const steps = machine.applyInSteps(machine.decode(machine.encode(command)), slot);
    let step = steps.next();
    for (; step.done !== true; step = steps.next()) {
      this.#scene.reached.add("a command pauses");
      await this.#scene.pause();
    }
    const comparable = (one: typeof result) => ("response" in one ? encodeAnswer(one) : one);
    assert.deepEqual(comparable(step.value), comparable(result), `slot ${slot} has another result`);
    this.#follow(slot);
    this.#isBusy = false;
  }

  /** Resolves with false if the source was closed or replaced before it had sent everything. */
  async install(source: Life): Promise<boolean> {
    const scene = this.#scene;
    const { slot, installs, compactRevision } = source;
    const frames = source.machine.snapshot(slot >= scene.upgradeSlot ? SINCE.snapshotIndex : 0);
    const own = this.compactRevision;
    this.#isBusy = true;
    this.installs += 1;
    this.compactRevision = compactRevision;
    try {
      await this.machine.restore(this.#inPieces(frames), META);
      this.#follow(slot);
      if (source.compactRevision > compactRevision) scene.reached.add("a snapshot outlasts a compaction");
      return true;
    } catch (error) {
      const isReplaced = error instanceof BadSnapshot && source.installs > installs;
      if (!isReplaced && !(error instanceof StateClosed && source.isClosed)) throw error;
      scene.reached.add("an install is abandoned");
      this.compactRevision = own;
      return false;
    } finally {
      this.#isBusy = false;
      this.installs += 1;
    }
  }

  async *#inPieces(frames: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const frame of frames) {
      const cut = this.#scene.random.below(frame.length);
      yield frame.subarray(0, cut);
      yield frame.subarray(cut);
    }
  }

  async close(): Promise<void> {
    if (this.isClosed) return;
    this.isClosed = true;
    await this.machine.close();
  }
}
