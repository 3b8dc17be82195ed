// What a program's calls wait for at a start: that the replica has caught up, and that a new cluster has recorded its
// first state.

import { type CancelSignal, checkSignal } from "../../base/cancel.js";
import { replicaOf, worded } from "../faults/sentence.js";
import { copyOf } from "../machine/copy.js";
import type { FirstStateControl, MachineControl } from "../machine/machine.js";
import type { ProposeOptions, ReadOptions, ReadyOptions } from "../replica/calls/call-options.js";
import { Overloaded, Unavailable } from "../replica/calls/errors.js";
import type { Clock } from "../replica/ports.js";
import type { Replica } from "../replica/replica.js";
import { failsUnlessBusy } from "./busy.js";
import { proposeInTime } from "./early-commands.js";
import { isProgramRecorded } from "./version.js";
import { pause, waitUntil } from "./waiting.js";

/** How long `ready` waits for what the cluster usually records within a few round trips. */
const PATIENCE_MS = 1000;
const RETRY_MS = 100;
const UNDECIDED = "the cluster has not recorded its first state yet";

/** Whether the state rests on a first state that is made for later versions, so that no query may see it. */
export function isGuessed({ control }: { readonly control?: MachineControl | undefined }): boolean {
  const first = control?.first;
  return first?.isRequired === true && !first.isKnown() && (first.isUndecided() || first.isFromProgram());
}

export class ClusterStart<C, R, Q, A> {
  readonly #replica: Replica<C, R, Q, A>;
  /** Nothing waits any more. */
  #isOver = false;
  #hasCaughtUp = false;
  /** While there are any, later calls line up behind them. */
  #waitingCalls = 0;

  constructor(replica: Replica<C, R, Q, A>) {
    this.#replica = replica;
  }

  get clock(): Clock {
    return this.#replica.clock;
  }

  /** As `EmbeddedReplica` says, like the following ones. */
  async ready(options: ReadyOptions = {}): Promise<void> {
    const replica = this.#replica;
    for (;;) {
      await replica.ready(options);
      if (this.#hasCaughtUp) return;
      const { signal } = options;
      await this.#decided(signal);
      try {
        if (!this.#mustWait()) {
          await replica.catchUp(signal);
          await this.#engineRecorded(signal);
          await this.#programRecorded(signal);
          this.#hasCaughtUp = true;
          return;
        }
      } catch (error) {
        const isBusy = error instanceof Unavailable || error instanceof Overloaded;
        if (!isBusy && replica.isOpen && signal?.aborted !== true) throw error;
      }
      await pause(this.#replica, RETRY_MS, signal);
      if (replica.isOpen && signal?.aborted === true) {
        const { id, wording } = replica.options;
        const why = this.#mustWait() ? this.#reason() : "it has not caught up with the leader";
        throw new Unavailable(`${worded(replicaOf(id), wording)} is not ready yet: ${why}`, {
          cause: signal.reason,
        });
      }
    }
  }

  /** Only then can a different engine be reported, on another replica or at the next start of this one. */
  async #engineRecorded(signal: CancelSignal | undefined): Promise<void> {
    const replica = this.#replica;
    const { engine, options } = replica;
    if (engine === undefined) return;
    const isRecorded = (): boolean =>
      replica.roster?.members.find(({ id }) => id === options.id)?.engine === engine;
    await waitUntil(replica, isRecorded, { at: this.clock.now() + PATIENCE_MS, signal });
  }

  /** On the last replica of a deploy, the first request should find the new version. On the others it cannot. */
  async #programRecorded(signal: CancelSignal | undefined): Promise<void> {
    const replica = this.#replica;
    // A new cluster learns only now which protocol version all members know.
    const isRecorded = (): boolean => replica.takesCommands && isProgramRecorded(replica);
    await waitUntil(replica, isRecorded, { at: this.clock.now() + PATIENCE_MS, signal });
  }

  propose(command: C, options: ProposeOptions = {}): Promise<R> {
    if (this.#isFree()) return proposeInTime(this.#replica, command, options);
    // The caller may change it while it waits.
    const copy = copyOf(command);
    return this.#later(options, () => proposeInTime(this.#replica, copy, options));
  }

  read(query: Q, options: ReadOptions = {}): Promise<A> {
    const isLocal = options.local === true;
    const replica = this.#replica;
    const mayRead = () => isLocal && replica.hasMachine && !isGuessed(replica);
    if (this.#isFree() || mayRead()) return replica.read(query, options);
    const copy = copyOf(query);
    return this.#later(options, () => replica.read(copy, options), mayRead);
  }

  #isFree(): boolean {
    return this.#waitingCalls === 0 && !this.#mustWait();
  }

  async #later<T>({ signal }: ReadyOptions, call: () => Promise<T>, mayGoAhead = () => false): Promise<T> {
    checkSignal(signal);
    this.#waitingCalls += 1;
    // However long the data directory takes to open.
    await waitUntil(this.#replica, () => this.#replica.hasMachine, { signal });
    if (!mayGoAhead()) await this.#decided(signal, this.clock.now() + this.#replica.options.requestTimeoutMs);
    this.#waitingCalls -= 1;
    if (!this.#replica.isOpen || signal?.aborted === true || mayGoAhead() || !this.#mustWait()) return call();
    throw this.#replica.leader === 0 ? this.#replica.notReady() : new Unavailable(this.#reason());
  }

  #reason(): string {
    return this.#replica.control?.first?.complaint() ?? UNDECIDED + this.#replica.explain();
  }

  async #decided(signal: CancelSignal | undefined, deadline = Number.POSITIVE_INFINITY): Promise<void> {
    await waitUntil(this.#replica, () => !this.#mustWait(), { at: deadline, signal });
  }

  #mustWait(): boolean {
    if (this.#isOver) return false;
    const replica = this.#replica;
    if (!replica.hasMachine) return true;
    if (isGuessed(replica)) return true;
    this.#isOver = replica.control?.first?.isUndecided() !== true;
    return !this.#isOver;
  }

  /** Or until the replica is closed. */
  async #repeat(what: string, call: () => Promise<unknown>): Promise<void> {
    let isDone = false;
    const attempt = async (): Promise<void> => {
      await call();
      isDone = true;
    };
    while (this.#replica.isOpen && !(await failsUnlessBusy(this.#replica, what, attempt)) && !isDone)
      await pause(this.#replica, RETRY_MS);
  }

  /** A later program could execute the log of Synod 0.2.0 only on the wrong first state, until it finds the record. */
  async #saveOldLog(first: FirstStateControl): Promise<void> {
    await waitUntil(this.#replica, () => first.isKnown());
    if (first.isFromProgram()) await this.#repeat("write a snapshot", () => this.#replica.snapshot());
  }

  async #complain(first: FirstStateControl): Promise<void> {
    const replica = this.#replica;
    await this.#repeat("compare the first state with the cluster's", async () => {
      await waitUntil(replica, () => replica.leader !== 0);
      await replica.catchUp();
      await waitUntil(replica, () => !first.isUndecided());
      const complaint = first.complaint();
      if (complaint !== null) replica.report(complaint);
    });
  }

  /** Resolves when the cluster has the first state of this program's version, or the replica is closed. */
  async keepFirstState(): Promise<void> {
    const replica = this.#replica;
    await waitUntil(replica, () => replica.isReadable);
    const first = replica.control?.first;
    if (first === undefined) return;
    void this.#complain(first);
    void this.#saveOldLog(first);
    const mayPropose = () => replica.leadingBallot !== 0 && replica.takesCommands && first.isDue();
    for (;;) {
      await waitUntil(replica, () => first.isRecorded() || mayPropose());
      if (!replica.isOpen || first.isRecorded()) return;
      const propose = () => replica.proposeEncoded(first.command());
      if (await failsUnlessBusy(replica, "record the first state", propose)) return;
      if (!first.isRecorded()) await pause(this.#replica, RETRY_MS);
    }
  }
}
