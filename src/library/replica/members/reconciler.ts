// Changes the members while this replica leads. It saves what callers ask for as goals in the roster, and carries the
// goals out, one step after the other. The next leader goes on where this one stops.
import type { ReplicaId } from "../../../paxos/terms/ballot.js";
import { Closed, OutcomeUnknown, Unavailable } from "../calls/errors.js";
import type { Clock } from "../ports.js";
import { changeQuorums, type QuorumsRequest } from "./changing-quorums.js";
import { afterRequest, type GoalRequest, type GoalsView } from "./goals.js";
import type { Introductions } from "./introductions.js";
import { MemberError } from "./member-error.js";
import { completed } from "./member-status.js";
import type { ClusterView, RunningReplica, Settings } from "./ports.js";
import { Progress } from "./progress.js";
import { nextStep, type Step } from "./steps.js";

/** How often to see whether the others have caught up. */
const LOOK_MS = 200;
/** How long a request waits for another change, or for a learner that is a little behind. */
const REQUEST_WAIT_MS = 1500;
const AGAIN_MS = 50;

export interface StewardPorts {
  readonly clock: Clock;
  settings(): Settings;
  readonly introductions: Introductions;
  /** Null unless this replica leads. */
  leading(): RunningReplica | null;
  /** Resolves when everything that was answered before the call has been executed here. */
  catchUp(): Promise<void>;
  onFault(text: string, error: unknown): void;
}

export class MembershipReconciler {
  readonly #ports: StewardPorts;
  readonly #progress: Progress;
  /** Only one change at a time, so that each is decided on the outcome of the last one. */
  #isBusy: boolean;
  #timer: unknown;

  constructor(ports: StewardPorts) {
    this.#ports = ports;
    this.#progress = new Progress();
    this.#isBusy = false;
    this.#timer = null;
  }

  /** Call this when something has changed: the leader, the roster, the voters or the connections. */
  reconcile(): void {
    const leading = this.#ports.leading();
    if (leading === null) {
      this.stop();
      return;
    }
    if (this.#isBusy) return;
    const step = this.#next(leading);
    if (step.kind === "save" || step.kind === "change") void this.#take(step, leading);
    else if (step.kind === "wait") this.#reconcileLater();
  }

  stop(): void {
    if (this.#timer !== null) this.#ports.clock.cancel(this.#timer);
    this.#timer = null;
    this.#progress.forget();
    this.#ports.introductions.forget();
  }

  /**
   * Saves what `request` asks for, and returns the id of the member. Throws a `MemberError` if it is refused, and
   * `Unavailable` if nothing was changed for another reason.
   */
  async save(request: GoalRequest | QuorumsRequest): Promise<ReplicaId> {
    const { clock } = this.#ports;
    const end = clock.now() + REQUEST_WAIT_MS;
    for (;;) {
      try {
        return await this.#alone(() => this.#save(request));
      } catch (error) {
        const mayPass =
          error instanceof Unavailable || (error instanceof MemberError && error.code === "MEMBER_BEHIND");
        if (!mayPass || clock.now() >= end) throw error;
      }
      await new Promise<void>((resolve) => void clock.at(clock.now() + AGAIN_MS, resolve));
    }
  }

  async #save(request: GoalRequest | QuorumsRequest): Promise<ReplicaId> {
    // A new leader may not have executed the last changes yet.
    await this.#ports.catchUp();
    const leading = this.#ports.leading();
    if (leading === null) throw new Unavailable("this replica does not lead any more");
    const view = this.#view(leading);
    if (request.kind === "quorums") {
      await changeQuorums(view, leading, request.sizes);
      return view.self;
    }
    const known = this.#ports.settings().cluster.members;
    const roster = { ...view.roster, members: view.roster.members.map((member) => completed(member, known)) };
    const after = afterRequest({ ...view, roster }, request);
    if (after.roster !== roster) await leading.saveRoster(after.roster);
    return after.id;
  }

  async #alone<T>(change: () => Promise<T>): Promise<T> {
    if (this.#isBusy) throw new Unavailable("the members are changing already: wait until that is done");
    this.#isBusy = true;
    try {
      const done = await change();
      this.#ports.clock.soon(() => this.reconcile());
      return done;
    } finally {
      this.#isBusy = false;
      if (this.#ports.leading() !== null) this.#reconcileLater();
    }
  }

  /** The cluster, with what this leader knows about its learners. */
  #view(cluster: ClusterView): GoalsView {
    const { clock, settings } = this.#ports;
    const { roster, voters, chosenUpTo, isSettled, linked } = cluster;
    for (const { id } of roster.members) {
      if (!voters.includes(id)) this.#progress.note(id, cluster.syncedUpTo(id), chosenUpTo, clock.now());
    }
    return {
      ...{ self: settings().id, roster, isRosterSaved: cluster.isRosterSaved },
      ...{ membership: cluster.membership, voters, chosenUpTo, isSettled, linked },
      syncedUpTo: (replica) => cluster.syncedUpTo(replica),
      knownVersion: (replica) => cluster.knownVersion(replica),
      hasCaughtUp: (replica) => this.#progress.hasCaughtUp(replica),
    };
  }

  #next(leading: RunningReplica): Step {
    const { introductions, clock } = this.#ports;
    const { roster, voters } = leading;
    const step = nextStep(this.#view(leading));
    if (step.kind === "save" || step.kind === "change") return step;
    if (introductions.dueAt <= clock.now()) {
      const told = introductions.after(roster);
      if (told !== roster) return { kind: "save", roster: told };
      introductions.forget();
    }
    const isQuiet = roster.members.every(({ id }) => voters.includes(id));
    return isQuiet && introductions.dueAt === Number.POSITIVE_INFINITY ? step : { kind: "wait" };
  }

  #reconcileLater(): void {
    const { clock } = this.#ports;
    if (this.#timer !== null) return;
    this.#timer = clock.at(clock.now() + LOOK_MS, () => {
      this.#timer = null;
      this.reconcile();
    });
  }

  async #take(step: Extract<Step, { kind: "save" | "change" }>, leading: RunningReplica): Promise<void> {
    try {
      await this.#alone(() =>
        step.kind === "save" ? leading.saveRoster(step.roster) : leading.changeMembers(step.voters),
      );
    } catch (error) {
      // Whoever leads then looks again, and sees what has become of it.
      if ([Unavailable, OutcomeUnknown, Closed].some((kind) => error instanceof kind)) return;
      this.#ports.onFault("cannot change the members", error);
    }
  }
}
