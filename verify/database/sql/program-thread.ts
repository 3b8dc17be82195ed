// The program's thread of one life of a replica: its clock, and its channel to the replica's thread. It pauses and ends
// with its process, but it can also stall or block by itself, and outlive the replica's thread.
import type { SyncCalls } from "../../../src/database/border/sync-calls.js";
import type { Wait } from "../../../src/database/program/sync/waits.js";
import type { ChannelEnd, Delivery } from "../../../src/library/threads/thread-port.js";
import { Failure } from "../../../src/sql/hrana/client-for-tests.js";
import type { Task } from "../../../src/testing/virtual/event-queue.js";
import { ProcessLife } from "../../../src/testing/virtual/process-life.js";
import type { Dice } from "../../dice.js";
import type { DatabaseCluster } from "../world/cluster.js";
import type { NewProcess } from "../world/machine.js";

/** The code of a call whose process has ended. */
export const CRASHED = "CRASHED";
const MAX_DELAY_MS = 5;
const SYNC_CALLS: readonly string[] = [
  "pin",
  "takeTurn",
  "commit",
  "commitPiece",
] satisfies (keyof SyncCalls)[];

/** One direction of the channel. Like a real port, it copies, and keeps the order. */
class Lane implements ChannelEnd {
  readonly #sender: ProcessLife;
  readonly #receiver: ProcessLife;
  readonly #dice: Dice;
  readonly #queue: (() => void)[] = [];
  #receive = (_delivery: Delivery): void => {};
  /** The items of each delivery that has yet to arrive. */
  readonly #onTheWay = new Set<Delivery["synodItems"][number][]>();
  /** A sleeping receiver gets the next answer to one of these calls ahead of all else. */
  #sleeper: { readonly calls: Set<number>; wake(): void } | null = null;
  /** The numbers of the calls that synchronous connections have sent. */
  readonly syncCalls = new Set<number>();
  /** It sees each delivery set out, and may return what to check once that has arrived. */
  onPost = (_delivery: Delivery): (() => void) | null => null;

  constructor(sender: ProcessLife, receiver: ProcessLife, dice: Dice) {
    this.#sender = sender;
    this.#receiver = receiver;
    this.#dice = dice;
  }

  readonly on = (_event: "message", listener: (delivery: Delivery) => void): void => {
    this.#receive = listener;
  };

  readonly postMessage = (delivery: Delivery, transfer: ArrayBuffer[]): void => {
    if (!this.#sender.isAlive) return;
    const copy = transfer.length === 0 ? structuredClone(delivery) : structuredClone(delivery, { transfer });
    const onArrival = this.onPost(copy);
    for (const item of copy.synodItems)
      if ("name" in item && item.number !== undefined && SYNC_CALLS.includes(item.name))
        this.syncCalls.add(item.number);
    const synodItems = [...copy.synodItems];
    this.#onTheWay.add(synodItems);
    this.#wakeSleeper();
    this.enqueue(() => {
      this.#onTheWay.delete(synodItems);
      this.#receive({ synodItems });
      onArrival?.();
    });
  };

  sleepUntilAnswer(calls: Set<number>, wake: () => void): void {
    this.#sleeper = { calls, wake };
    this.#wakeSleeper();
  }

  /** A real sleeper takes the rest too, but no promise goes on before its callback ends. Here they would. */
  #wakeSleeper(): void {
    const sleeper = this.#sleeper;
    if (sleeper === null) return;
    for (const items of this.#onTheWay) {
      const index = items.findIndex(
        (item) => "kind" in item && item.kind !== "call" && sleeper.calls.has(item.number),
      );
      if (index < 0) continue;
      const synodItems = items.splice(index, 1);
      this.#sleeper = null;
      this.#sender.after(this.#drawDelayMs(), () => {
        this.#receive({ synodItems });
        sleeper.wake();
      });
      return;
    }
  }

  #drawDelayMs(): number {
    return this.#dice.next() * (this.#dice.chance(0.03) ? MAX_DELAY_MS : 0.1);
  }

  enqueue(arrive: () => void): void {
    this.#queue.push(arrive);
    this.#receiver.after(this.#drawDelayMs(), () => this.#queue.shift()!());
  }
}

export class ProgramThread extends ProcessLife {
  readonly #world: DatabaseCluster;
  readonly #life: NewProcess;
  /** For each call in flight, the function that rejects it. */
  readonly #calls = new Set<(error: Error) => void>();
  #stalls = 0;
  #wake = (): void => {};
  #outlivesReplica = false;
  #onDeath = (_error: Error): void => {};
  readonly replicaDied = new Promise<Error>((resolve) => {
    this.#onDeath = resolve;
  });
  readonly inbound: Lane;
  readonly outbound: Lane;

  constructor(world: DatabaseCluster, life: NewProcess, dice: Dice) {
    super(world.time.queue, dice, 1, life.process.now() + dice.pick([-60_000, -300, 300, 60_000]));
    this.#world = world;
    this.#life = life;
    this.inbound = new Lane(life.process, this, dice);
    this.outbound = new Lane(this, life.process, dice);
    // Otherwise its microtasks could be left over when a stall begins.
    this.awaited = 1;
    void life.ended.then(() => this.#outlivesReplica || this.die());
    void life.ended.then(() => this.#wake());
  }

  /** The program's end, and the replica's. */
  get channel(): [ChannelEnd, ChannelEnd] {
    return [
      { on: this.inbound.on, postMessage: this.outbound.postMessage },
      { on: this.outbound.on, postMessage: this.inbound.postMessage },
    ];
  }

  override wallNow(): number {
    return this.#life.process.wallNow();
  }

  override admits(task: Task): boolean {
    const { process } = this.#life;
    if (this.#outlivesReplica || (process.isAlive && !process.isPaused)) return super.admits(task);
    process.run(() => this.run(() => task.run?.(task)));
    return false;
  }

  override die(): void {
    super.die();
    for (const reject of this.#calls) reject(crashed());
  }

  /** Makes the call as soon as this thread runs. It fails with `CRASHED` if the process ends first. */
  call<T>(work: () => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      if (!this.isAlive || !(this.#life.process.isAlive || this.#outlivesReplica)) throw crashed();
      this.#calls.add(reject);
      this.run(
        () =>
          void work()
            .then(resolve, reject)
            .then(() => this.#calls.delete(reject)),
      );
    });
  }

  /** Runs no deliveries, timers or new calls until `meanwhile` has ended. */
  async stall(meanwhile: () => Promise<void>): Promise<void> {
    this.#stalls += 1;
    this.isPaused = true;
    await meanwhile();
    this.#stalls -= 1;
    if (this.#stalls === 0) this.resume();
  }

  /** Resolves when the caller has this thread to itself, with the function that lets it go on. */
  async block(): Promise<() => void> {
    do {
      await this.call(async () => {});
      // The tasks that have waited with this one run first, and so do their microtasks.
      await this.#world.sleep(0);
    } while (this.isPaused);
    return new Promise((resolve) => void this.stall(() => new Promise((unblock) => resolve(unblock))));
  }

  /** Only while the thread is blocked. */
  async sleepThrough(wait: Wait): Promise<void> {
    while (wait.outcome === null) {
      await new Promise<void>((resolve) => {
        this.#wake = () => {
          this.#world.time.queue.isStirred = true;
          resolve();
        };
        this.inbound.sleepUntilAnswer(this.outbound.syncCalls, this.#wake);
      });
      this.checkReplicaLives();
    }
  }

  /** Synchronous connections read the simulated replica's pages directly, so they end with it. */
  checkReplicaLives(): void {
    if (!this.#life.process.isAlive) throw crashed();
  }

  /** The program gets what was sent before, then learns of the death, and runs until `die`. */
  killReplica(): void {
    this.#outlivesReplica = true;
    this.#world.kill(this.#life.id);
    this.inbound.enqueue(() => this.#onDeath(new Error("it was killed")));
  }
}

function crashed(): Failure {
  return new Failure({ code: CRASHED, message: "its process has ended" });
}
