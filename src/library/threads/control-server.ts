// The replica's end of `RemoteControl`. Rule: fresh readings go with every event and answer.
import type { CancelSignal } from "../../base/cancel.js";
import type { Clock } from "../../base/clock.js";
import type { EmbeddedReplica } from "../api/embed.js";
import { Unavailable } from "../replica/calls/errors.js";
import type { ReplicaEvents, StateSnapshot } from "../replica/status.js";
import { CallSignal } from "./call-signal.js";
import type { ControlCalls, ProgramCalls, SnapshotFacts } from "./control-calls.js";
import { encodeError } from "./sent-error.js";
import type { ThreadPort } from "./thread-port.js";
import type { Updates } from "./updates.js";

/** For how long the program can begin to read a snapshot. */
export const SNAPSHOT_KEPT_MS = 60_000;

export function snapshotExpired(): Unavailable {
  return new Unavailable("the snapshot has expired: take another, and start reading it within a minute");
}

/** A replica or a node. The program can also call its other methods by name. */
export interface Controlled
  extends Pick<
    EmbeddedReplica<never, never, never, never>,
    "ready" | "crashed" | "status" | "members" | "measurements"
  > {
  snapshot(options: never): Promise<StateSnapshot>;
  on(name: keyof ReplicaEvents, listener: (event: object) => void): unknown;
}

interface OpenSnapshot {
  readonly pieces: AsyncIterator<Uint8Array, undefined>;
  /** It runs until the first piece is asked for. */
  readonly expiry: unknown;
}

export class ControlServer {
  readonly #controlled: Controlled;
  readonly #updates: Updates;
  readonly #clock: Clock;
  /** The running calls that the program can abort. */
  readonly #abortable = new Map<number, CallSignal>();
  readonly #snapshots = new Map<number, OpenSnapshot>();

  readonly calls: ControlCalls = {
    call: (method, values) =>
      this.withReadings(() => Reflect.apply(Reflect.get(this.#controlled, method), this.#controlled, values)),
    ready: (id) =>
      this.withReadings(() => this.withSignal(id, (signal) => this.#controlled.ready({ signal }))),
    abort: (id) => this.#abortable.get(id)?.abort(),
    snapshot: (id, options) => this.withReadings(() => this.#openSnapshot(id, options)),
    piece: (id, step) => this.#pieceOf(id, step),
  };

  constructor(controlled: Controlled, updates: Updates, clock: Clock) {
    this.#controlled = controlled;
    this.#updates = updates;
    this.#clock = clock;
  }

  start(program: Pick<ThreadPort<unknown, ProgramCalls>, "ask" | "tell">): void {
    const controlled = this.#controlled;
    this.#updates.start({
      read: () => ({
        status: controlled.status(),
        members: controlled.members(),
        measurements: controlled.measurements(),
      }),
      send: (update) => program.ask("update", update),
    });
    for (const name of ["leader", "fault"] as const)
      controlled.on(name, (event) => this.#updates.emit(name, event));
    void this.withReadings(() => controlled.crashed).then((error) =>
      program.tell("crashed", encodeError(error)),
    );
  }

  /** Cancels all timers, because the thread may outlive the replica. */
  stop(): void {
    this.#updates.stop();
    for (const { expiry } of this.#snapshots.values()) this.#clock.cancel(expiry);
  }

  /** Settles like `work`, after the readings and the events that go with its outcome have been sent. */
  async withReadings<T>(work: () => T | Promise<T>): Promise<T> {
    try {
      return await work();
    } finally {
      // Listeners are called at the end of the turn.
      await new Promise<void>((resolve) => this.#clock.soon(resolve));
      this.#updates.send();
    }
  }

  /** The other end of `RemoteControl.abortable`. */
  async withSignal<T>(id: number, work: (signal: CancelSignal) => Promise<T>, isAborted = false): Promise<T> {
    const signal = new CallSignal();
    if (isAborted) signal.abort();
    this.#abortable.set(id, signal);
    try {
      return await work(signal);
    } finally {
      this.#abortable.delete(id);
    }
  }

  async #openSnapshot(id: number, options: unknown): Promise<SnapshotFacts> {
    const { pieces, lentPieces: _, ...facts } = await this.#controlled.snapshot(options as never);
    // The program may never read it. Its file is gone by then, too.
    const expiry = this.#clock.at(this.#clock.now() + SNAPSHOT_KEPT_MS, () => this.#snapshots.delete(id));
    this.#snapshots.set(id, { pieces: pieces[Symbol.asyncIterator](), expiry });
    return facts;
  }

  async #pieceOf(id: number, step: "next" | "return"): Promise<Uint8Array | undefined> {
    const snapshot = this.#snapshots.get(id);
    this.#clock.cancel(snapshot?.expiry);
    if (step === "return") this.#snapshots.delete(id);
    else if (snapshot === undefined) throw snapshotExpired();
    return (await snapshot?.pieces[step]?.())?.value;
  }
}
