// Y1: a read sees all that was committed before the present callback began, and all that this replica has applied. So
// the reads of a callback share one catch-up, and they share a pin until the state moves on.
import type { BlockSource } from "../../blocks/blocks.js";
import type { Grant } from "../../border/sync-calls.js";
import { snapshotView, type View } from "../../engine/views.js";
import type { RemoteReplica } from "../remote-replica.js";
import { ask, type Steps } from "./waits.js";

/** A catch-up serves no longer than this, so that a loop which polls for another replica's write ends. */
const CAUGHT_UP_MS = 10;
/** A pin makes saves copy old blocks, so it waits no longer than this for further callbacks. */
const KEPT_MS = 100;

export interface PinHost {
  readonly blocks: BlockSource;
  /** Whose grant the thread has had last. A test may open several replicas of a cluster in one thread. */
  readonly thread: { lastReplica: object | null };
  /** Runs `task` when the present callback and its microtasks have ended. */
  afterCallback(task: () => void): void;
}

interface PinContext {
  readonly replica: RemoteReplica;
  readonly host: PinHost;
  readonly needsLatestTime: boolean;
  noteGrant(grant: Grant): void;
}

export interface Pin {
  readonly id: number;
  readonly view: View;
  readonly revision: number;
  users: number;
}

export class ReadPins {
  readonly #context: PinContext;
  /** It counts as one of its users. */
  #latest: Pin | null = null;
  #dropTimer: unknown;
  /** It is null once the callback has ended. */
  #caughtUp: { readonly version: number; readonly until: number } | null = null;

  constructor(context: PinContext) {
    this.#context = context;
  }

  /** Null if a read has to `acquire` one. `release` it. */
  reuse(): Pin | null {
    const pin = this.#latest;
    const { shared, clock } = this.#context.replica;
    const { revision, needsFence, isOpen, snapshot, freshUntil } = shared.read();
    if (pin?.revision !== revision || needsFence || !isOpen) return null;
    const now = clock.now();
    if (this.#freshVersion(now) === 0 && (snapshot === null || now >= freshUntil)) return null;
    pin.users += 1;
    return pin;
  }

  /** `release` it. */
  *acquire(timeoutMs: number): Steps<Pin> {
    const context = this.#context;
    const { replica, host, needsLatestTime } = context;
    const { clock } = replica;
    const id = replica.remote.newId();
    const freshVersion = this.#freshVersion(clock.now());
    this.drop();
    try {
      const granted = yield* ask(replica, "pin", id, { timeoutMs, freshVersion, needsLatestTime });
      const { snapshot, revision } = granted;
      context.noteGrant(granted);
      this.noteUse();
      if (granted.hasCaughtUp) this.#noteCatchUp(snapshot.version);
      this.#latest = { id, view: snapshotView(host.blocks, snapshot), revision, users: 2 };
      this.#dropTimer = clock.at(clock.now() + KEPT_MS, () => this.drop());
      return this.#latest;
    } catch (error) {
      replica.port.tell("release", id);
      throw error;
    }
  }

  release(pin: Pin): void {
    pin.users -= 1;
    if (pin.users === 0) this.#context.replica.port.tell("release", pin.id);
  }

  /** Iterators and transactions that use the latest pin keep it. */
  drop(): void {
    this.#context.replica.clock.cancel(this.#dropTimer);
    if (this.#latest !== null) this.release(this.#latest);
    this.#latest = null;
  }

  /** The thread has written or read through this replica, which others in it have to catch up with. */
  noteUse(): void {
    const { host, replica } = this.#context;
    if (host.thread.lastReplica !== replica) this.#caughtUp = null;
    host.thread.lastReplica = replica;
  }

  #noteCatchUp(version: number): void {
    const { host, replica } = this.#context;
    if (this.#caughtUp === null)
      host.afterCallback(() => {
        this.#caughtUp = null;
      });
    this.#caughtUp = { version, until: replica.clock.now() + CAUGHT_UP_MS };
  }

  /** As in `PinRequest`. */
  #freshVersion(now: number): number {
    const { host, replica } = this.#context;
    const caughtUp = this.#caughtUp;
    return caughtUp !== null && now < caughtUp.until && host.thread.lastReplica === replica
      ? caughtUp.version
      : 0;
  }
}
