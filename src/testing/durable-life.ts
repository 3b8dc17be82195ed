// A durable machine in virtual time, from its start to its end. Time stands still while it uses its real disk, and the
// replica learns the outcome at a virtual time, so a seed always gives the same run. Rule: a crash leaves the files as
// they were after the last commit.
import type { Random } from "../base/random.js";
import type { DurableState } from "../library/machine/machine.js";
import type { Files, MachineFolder } from "./machine-folder.js";
import type { PassingTime } from "./passing-time.js";
import type { SomeMachine } from "./some-machine.js";
import type { ProcessLife } from "./virtual/process-life.js";

/** How long the machine's disk takes for anything. */
const DISK_MS = 0.5;

export interface DurableLifeOptions {
  readonly time: PassingTime;
  readonly process: ProcessLife;
  readonly folder: MachineFolder;
  /** These files are safe from a crash. */
  onSynced(files: Files): void;
}

export class DurableLife {
  readonly #options: DurableLifeOptions;
  /** Settles when the real work that has been begun has ended. */
  #working: Promise<unknown> = Promise.resolve();
  /** The files after a commit of which the replica does not know yet. */
  #committing: Files | null = null;
  #close = async (): Promise<void> => {};

  constructor(options: DurableLifeOptions) {
    this.#options = options;
  }

  /** Settles like `work`, a little later in virtual time; never, if the process dies before. */
  hold<T>(work: Promise<T>): Promise<T> {
    const { time, process } = this.#options;
    this.#working = Promise.allSettled([this.#working, work]).then(() => {});
    time.standStill(this.#working);
    return new Promise((resolve) =>
      process.after(DISK_MS, () => {
        time.queue.isStirred = true;
        resolve(work);
      }),
    );
  }

  /** Replaces the methods of `machine` that use its disk. */
  watch(machine: SomeMachine, durable: DurableState): void {
    const { folder, process, onSynced } = this.#options;
    const { snapshot, restore } = machine;
    const { commit, condemn, close } = durable;
    let closed: Promise<void> | null = null;
    this.#close = () => (closed ??= close.call(durable));
    const hold = <T>(work: () => Promise<T>): Promise<T> =>
      process.isAlive ? this.hold(work()) : new Promise(() => {});
    const syncing = async (work: () => Promise<void>): Promise<void> => {
      const files = await hold(async () => {
        await work();
        this.#committing = folder.read();
        return this.#committing;
      });
      this.#committing = null;
      if (process.isAlive) onSynced(files);
    };
    replace(durable, {
      commit: (slot, meta) => syncing(() => commit.call(durable, slot, meta)),
      close: () => syncing(this.#close),
      ...(condemn && { condemn: (reason) => syncing(() => condemn.call(durable, reason)) }),
    });
    replace(machine, {
      snapshot(version) {
        const chunks = snapshot.call(machine, version)[Symbol.asyncIterator]();
        const next = () => hold(() => chunks.next());
        const end = () =>
          hold(async () => (await chunks.return?.()) ?? { done: true as const, value: undefined });
        return { [Symbol.asyncIterator]: () => ({ next, return: end }) };
      },
      async restore(source, meta) {
        // They come from the virtual disk, which needs time to pass.
        const chunks: Uint8Array[] = [];
        for await (const chunk of source) chunks.push(chunk.slice());
        await hold(() => restore.call(machine, eachOf(chunks), meta));
      },
    });
  }

  /** The power fails: a commit in progress survives by chance. */
  losePower(random: Random): void {
    if (this.#committing !== null && random.next() < 0.5) this.#options.onSynced(this.#committing);
  }

  /** Call this when the process has died. Closes the machine only to free its files. */
  end(): void {
    const { time, folder } = this.#options;
    if (!folder.isMade) return;
    const closed = this.#working.then(() => this.#close()).finally(() => folder.remove());
    time.standStill(closed);
  }
}

function replace<T extends object>(target: T, methods: Partial<T>): void {
  for (const [name, value] of Object.entries(methods))
    Object.defineProperty(target, name, { value, configurable: true, writable: true, enumerable: true });
}

async function* eachOf(chunks: readonly Uint8Array[]): AsyncGenerator<Uint8Array> {
  yield* chunks;
}
