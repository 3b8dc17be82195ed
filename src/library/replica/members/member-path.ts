// What happens to a change of the members, from top to bottom:
//   1. `addMember`, ...  any replica takes the call, and checks its arguments
//   2. `ask`             it asks the leader, and the next one if that dies
//   3. `answer`          the leader checks the request, saves it as a goal in the roster, and answers
//   4. `reconcile`       whoever leads takes one step after the other towards the goals
//   5. `saveRoster`, `changeMembers`  each step goes through the core, as one value in the log
//   6. `untilDone`       the caller gets its result when the change shows in its own replica's state
// Rules: a step follows from the present state alone, so the next leader goes on where this one stops (V5). Former
// voters stay in the roster until the change is settled, because they are needed until then (V3).

import { bytesEqual } from "../../../base/bytes.js";
import { checkKnown } from "../../../base/known-options.js";
import { sleep } from "../../../base/wait.js";
import type { BackupRecord } from "../../../paxos/cluster/backup-record.js";
import type { ClusterMember } from "../../../paxos/cluster/genesis.js";
import {
  encodeRoster,
  type Roster,
  rosterAfter,
  rosterIn,
  type SavedRoster,
  wasRemoved,
  witnessAmong,
} from "../../../paxos/cluster/roster.js";
import type { Paxos } from "../../../paxos/paxos.js";
import type { ReplicaId, Slot } from "../../../paxos/terms/ballot.js";
import type { Event } from "../../../paxos/terms/event.js";
import {
  type Membership,
  type Memberships,
  membershipAfter,
  membershipOf,
  withWitness,
} from "../../../paxos/terms/membership.js";
import type { GivenQuorums, QuorumSizes } from "../../../paxos/terms/quorum-sizes.js";
import { errorOf, inWording, replicaOf, say, type Words } from "../../faults/sentence.js";
import type { Wording } from "../../faults/wording.js";
import { Closed, isBusy, OutcomeUnknown, Unavailable } from "../calls/errors.js";
import { Topic } from "../calls/questions.js";
import type { Waiters } from "../calls/waiters.js";
import type { Clock, EngineEvents, Identity } from "../ports.js";
import { afterRequest, checkQuorums, type GoalsView } from "./goals.js";
import { Introductions } from "./introductions.js";
import {
  checkPriority,
  type LeaderLease,
  leaseTermsOf,
  priorityOf,
  withChangedLease,
} from "./leader-settings.js";
import { MemberError } from "./member-error.js";
import { completed, type MemberStatus } from "./member-status.js";
import { MissingMembers } from "./missing-members.js";
import { Progress } from "./progress.js";
import {
  type ChangeRequest,
  type CheckAddress,
  checkId,
  checkNewAddress,
  checkNewMember,
  decodeAnswer,
  encodeRequest,
  type Introduction,
  type LeaderRequest,
  type MemberAnswer,
  type MemberRequest,
  type NewAddress,
  type NewMember,
  sizesFor,
} from "./requests.js";
import { nextStep, type Step } from "./steps.js";

/** How long a caller waits before it sends its request again. */
const ASK_AGAIN_MS = 100;
/** How long the leader lets a request wait for another change, or for a learner that is a little behind. */
const REQUEST_WAIT_MS = 1500;
const SAVE_AGAIN_MS = 50;
/** How often the leader looks whether the others have caught up. */
const LOOK_MS = 200;
/** How long a step may take. New voters are connected, and have caught up before. */
const STEP_MS = 10_000;
/** How long a change may wait for a member before that raises an alarm. */
const STUCK_MS = 30_000;

/** The `Replica` that takes the call. It may still be starting. */
export interface LocalReplica {
  readonly options: {
    readonly clock: Clock;
    readonly requestTimeoutMs: number;
    readonly checkAddress?: CheckAddress | undefined;
  };
  readonly waiters: Waiters;
  readonly isOpen: boolean;
  readonly takesCommands: boolean;
  readonly leader: ReplicaId;
  readonly voters: readonly ReplicaId[];
  readonly roster: Roster | null;
  members(): readonly MemberStatus[];
  askLeader(question: Uint8Array, options: { readonly topic: number }): Promise<Uint8Array>;
}

// 1. The calls, as `EmbeddedReplica` describes them.

export async function addMember(here: LocalReplica, member: NewMember): Promise<MemberStatus> {
  checkNewMember(member, here.options.checkAddress);
  const id = await ask(here, { kind: "add", member });
  await untilDone(here, () => find(here, id) !== undefined);
  return find(here, id)!;
}

export async function promoteMember(here: LocalReplica, id: ReplicaId): Promise<void> {
  checkId(id, "id");
  await ask(here, { kind: "promote", id });
  await untilDone(here, () => find(here, id)?.isVoter === true || isGone(here, id));
  if (find(here, id) !== undefined) return;
  throw new MemberError("MEMBER_NOT_FOUND", `member ${id} was removed before it could vote`);
}

export async function removeMember(here: LocalReplica, id: ReplicaId, leastVoters?: number): Promise<void> {
  checkId(id, "id");
  await ask(here, { kind: "remove", id, leastVoters });
  await untilDone(here, () => isGone(here, id));
}

export async function updateMember(here: LocalReplica, id: ReplicaId, to: NewAddress): Promise<void> {
  checkId(id, "id");
  checkNewAddress(to, here.options.checkAddress);
  await ask(here, { kind: "update", id, to });
}

export async function changeQuorums(here: LocalReplica, given: GivenQuorums): Promise<void> {
  checkKnown("changeQuorums", given, ["accept", "prepare"]);
  await ask(here, { kind: "quorums", sizes: sizesFor(here.voters.length, given), given });
}

export async function changeLeaderLease(here: LocalReplica, lease: LeaderLease): Promise<void> {
  const { ms } = leaseTermsOf(lease, "changeLeaderLease");
  const terms = { ms, drift: lease.drift };
  await askOnceKnown(here, { kind: "lease", terms });
  await untilShown(here, (roster) => withChangedLease(roster, terms) === roster);
}

export async function changePriority(here: LocalReplica, id: ReplicaId, priority: number): Promise<void> {
  checkId(id, "id");
  checkPriority(priority);
  await askOnceKnown(here, { kind: "priority", id, priority });
  await untilShown(here, (roster) => priorityOf(roster, id) === priority);
}

/** Resolves with false if another record came first. */
export async function saveBackupRecord(here: LocalReplica, record: BackupRecord): Promise<boolean> {
  await ask(here, { kind: "backups", record });
  await untilDone(here, () => (here.roster?.backups?.number ?? 0) >= record.number);
  return JSON.stringify(here.roster?.backups) === JSON.stringify(record);
}

/** These requests wait like commands (V8). In a new cluster, that takes a moment after the first election. */
export async function askOnceKnown(here: LocalReplica, request: LeaderRequest): Promise<void> {
  const { clock, requestTimeoutMs } = here.options;
  const end = clock.now() + requestTimeoutMs;
  let patienceMs = REQUEST_WAIT_MS;
  while (!here.takesCommands && here.isOpen) {
    if (clock.now() >= end) throw new Unavailable("there is no leader that could change this setting");
    if (here.leader !== 0) patienceMs -= ASK_AGAIN_MS;
    if (patienceMs < 0) {
      throw new MemberError(
        "MEMBER_TOO_OLD",
        "this setting needs the whole cluster running, with Synod 0.5.0 or later",
      );
    }
    await sleep(clock, ASK_AGAIN_MS);
  }
  await ask(here, request);
}

// 2. The question to the leader, which may be this replica.

/** Resolves with the id of the member that `request` is about. */
async function ask(here: LocalReplica, request: ChangeRequest): Promise<ReplicaId> {
  const { clock, requestTimeoutMs } = here.options;
  const end = clock.now() + requestTimeoutMs;
  let nextId = 0;
  let refusal = new Unavailable("there is no leader that could change the members");
  let sent = request;
  while (clock.now() < end) {
    if (here.leader !== 0 || !here.isOpen) {
      nextId ||= here.roster?.nextId ?? 0;
      const answer = await here.askLeader(encodeRequest(sent), { topic: Topic.members }).catch((error) => {
        if (!(error instanceof Unavailable) || !here.isOpen) throw error;
        return null;
      });
      // Without an answer, the request may have had its effect.
      if (answer === null) sent = { ...request, again: nextId } as ChangeRequest;
      else {
        try {
          return decodeAnswer(answer);
        } catch (error) {
          if (!(error instanceof Unavailable)) throw error;
          refusal = error;
        }
      }
    }
    await sleep(clock, ASK_AGAIN_MS);
  }
  if (sent === request) throw refusal;
  throw new OutcomeUnknown("no leader has answered: list the members before you try again");
}

export interface ReconcilerPorts {
  readonly identity: Identity;
  /** The members in the settings, and whether all members were given the same. */
  readonly settings: readonly ClusterMember[];
  readonly areSettingsShared: boolean;
  readonly policy: GoalsView["policy"];
  readonly ownerRules?: GoalsView["ownerRules"];
  readonly versionLimit?: (() => number) | undefined;
  readonly upgrade: { readonly skipsAbsent: boolean };
  readonly clock: Clock;
  readonly events: Pick<EngineEvents, "onFault" | "onWell">;
  readonly wording: Wording | undefined;
  readonly core: Pick<Paxos, "isLeading" | "memberships" | "chosenUpTo" | "syncedUpTo">;
  readonly executor: { readonly roster: SavedRoster | null };
  readonly peers: Pick<GoalsView, "linked" | "knownVersion"> & { readonly members: readonly ClusterMember[] };
  roster(): Roster;
  /** Null if it is unknown. */
  diskOf(replica: ReplicaId): string | null;
  /** Resolves when everything that is chosen has been executed here. */
  catchUp(): Promise<unknown>;
  post(event: Event): void;
}

/** Steps 3 to 5. Every running replica has one, which acts only while that replica leads. */
export class MembershipReconciler {
  readonly #ports: ReconcilerPorts;
  readonly #core: ReconcilerPorts["core"];
  readonly #clock: Clock;
  readonly #progress: Progress;
  readonly #introductions: Introductions;
  /** `replaces`: the slot of the roster before. */
  readonly #saving: InFlight<{ readonly replaces: Slot; readonly bytes: Uint8Array }>;
  /** `replaces`: the first slot of the voters before. */
  readonly #changing: InFlight<{ readonly replaces: Slot; readonly membership: Membership }>;
  /** The first slot of the newest voters that are known to have everything. */
  #settledFrom: Slot = 0;
  /** The members for which a change waits. */
  #awaited: readonly ReplicaId[] = [];
  readonly #stuck: MissingMembers;
  /** Only one request or step at a time, so that each is decided on the outcome of the last one. */
  #isBusy = false;
  #isStopped: boolean;
  #timer: unknown = null;

  constructor(ports: ReconcilerPorts) {
    const { identity, clock, core, peers, events } = ports;
    this.#ports = ports;
    this.#core = core;
    this.#clock = clock;
    this.#progress = new Progress();
    this.#introductions = new Introductions(ports.settings, ports.areSettingsShared);
    this.#saving = new InFlight(
      clock,
      "whether the members have changed is unknown: list them before you try again",
    );
    this.#changing = new InFlight(
      clock,
      "whether the voters have changed is unknown: see who they are before you try again",
    );
    const down = () => this.#awaited.filter((id) => id !== identity.replica && !peers.linked.includes(id));
    this.#stuck = new MissingMembers({
      members: () => peers.members,
      clock,
      events,
      graceMs: STUCK_MS,
      missing: () => (down().length > 0 ? down() : this.#awaited),
      reason: (names) =>
        down().length > 0
          ? say`a change of the members is waiting for ${names}: start, replace or remove those that are not running`
          : say`a change of the members is waiting for ${names} to catch up with the leader`,
      relief: () =>
        core.isLeading && !this.#isStopped ? "the change of members is no longer blocked" : null,
    });
    this.#isStopped = false;
  }

  // 3. The leader checks the request and saves the goal. The rules are in `members/goals.ts`.

  async answer(request: MemberRequest): Promise<MemberAnswer> {
    if (request.kind === "introduce") return this.#hear(request.member);
    const end = this.#clock.now() + REQUEST_WAIT_MS;
    for (;;) {
      try {
        return { id: await this.#alone(() => this.#saveGoal(request)) };
      } catch (error) {
        if (!(error instanceof MemberError || error instanceof Unavailable)) throw error;
        // The owner may be about to hear that a member has stopped. An entrant asks again by itself.
        const mayBeNews = this.#ports.ownerRules !== undefined && request.kind !== "enter";
        const mayPass =
          error instanceof Unavailable ||
          error.code === "MEMBER_BEHIND" ||
          (error.code === "MEMBER_NEEDED" && mayBeNews);
        const { message } = inWording(error, this.#ports.wording);
        if (!mayPass || this.#clock.now() >= end) return { refusal: error.code, message };
      }
      await sleep(this.#clock, SAVE_AGAIN_MS);
    }
  }

  async #saveGoal(request: ChangeRequest): Promise<ReplicaId> {
    // Nothing would answer the read any more.
    if (this.#isStopped) throw new Closed("the replica was closed");
    // A new leader may not have executed the last changes yet.
    await this.#ports.catchUp();
    if (!this.#core.isLeading) throw new Unavailable("the leader has changed");
    const view = this.view();
    if (request.kind === "quorums") {
      // This needs no goal, because it is a single step.
      const sizes = sizesFor(view.voters.length, request.given ?? request.sizes);
      if (view.membership.phase2 === sizes.accept && view.membership.phase1 === sizes.prepare)
        return view.self;
      checkQuorums(view, sizes);
      await this.changeMembers(view.voters, sizes);
      return view.self;
    }
    const members = view.roster.members.map((member) => completed(member, this.#ports.settings));
    const roster = { ...view.roster, members };
    const after = afterRequest({ ...view, roster }, request);
    if (after.roster !== roster) await this.saveRoster(after.roster);
    if (request.kind !== "announce") return after.id;
    const { kind } = nextStep(this.view());
    return this.isSettled && kind !== "save" && kind !== "change" ? after.id : 0;
  }

  /** A member has started, and says who it is (`roster-watch.ts`). The id is 0 if it has to say so again. */
  async #hear(member: Introduction): Promise<MemberAnswer> {
    if (this.#isStopped || !this.#core.isLeading) return { id: 0 };
    try {
      // A roster that has not been executed yet may have what the member said in an earlier run.
      await this.#ports.catchUp();
    } catch (error) {
      if (isBusy(error)) return { id: 0 };
      throw error;
    }
    if (!this.#core.isLeading) return { id: 0 };
    const message = this.#introductions.refusal(this.#ports.roster(), member);
    if (message !== null) return { refusal: "MEMBER_EXISTS", message };
    const coming = this.#saving.step === null ? [] : [rosterIn(this.#saving.step.bytes)!];
    const isKnown = [this.#ports.roster(), ...coming].every((roster) =>
      this.#introductions.hear(roster, member, this.#clock.now()),
    );
    this.reconcile();
    return { id: isKnown ? member.id : 0 };
  }

  async #alone<T>(change: () => Promise<T>): Promise<T> {
    if (this.#isBusy) throw new Unavailable("the members are changing already: wait until that is done");
    this.#isBusy = true;
    try {
      const done = await change();
      this.#clock.soon(() => this.reconcile());
      return done;
    } finally {
      this.#isBusy = false;
      if (this.#core.isLeading && !this.#isStopped) this.#reconcileLater();
    }
  }

  /** Everything that the rules decide on. A leader also notes how far the learners have come. */
  view(): GoalsView {
    const { identity, peers } = this.#ports;
    const core = this.#core;
    const roster = this.#ports.roster();
    const { chosenUpTo } = core;
    const { from, membership } = core.memberships.newest;
    const { voters } = membership;
    for (const { id } of core.isLeading ? roster.members : []) {
      if (!voters.includes(id)) this.#progress.note(id, core.syncedUpTo(id), chosenUpTo, this.#clock.now());
    }
    return {
      self: identity.replica,
      roster,
      membership,
      voters,
      from,
      chosenUpTo,
      isSettled: this.isSettled,
      policy: this.#ports.policy,
      ownerRules: this.#ports.ownerRules,
      versionLimit: this.#ports.versionLimit?.(),
      skipsAbsent: this.#ports.upgrade.skipsAbsent,
      linked: peers.linked,
      syncedUpTo: (id) => core.syncedUpTo(id),
      knownVersion: (id) => (id === identity.replica ? identity.knownVersion : peers.knownVersion(id)),
      hasCaughtUp: (id) => this.#progress.hasCaughtUp(id),
    };
  }

  // 4. The leader takes the next step towards the goals. The rules are in `members/steps.ts`.

  /** Call this when something has changed: the leader, the roster, the voters or the connections. */
  reconcile(): void {
    // The core of a stopped replica may still say that it leads.
    if (!this.#core.isLeading || this.#isStopped) {
      this.#forget();
      return;
    }
    if (this.#isBusy) return;
    const step = this.#next();
    if (step.kind !== "save") this.#await(step.kind === "wait" ? step.awaited : []);
    if (step.kind === "save" || step.kind === "change") void this.#take(step);
    else if (step.kind === "wait") this.#reconcileLater();
  }

  /** The goals come first, then what members have said about themselves. */
  #next(): Step {
    const introductions = this.#introductions;
    const view = this.view();
    const { roster, voters } = view;
    const step = nextStep(view);
    if (step.kind === "save" || step.kind === "change") return step;
    if (introductions.dueAt <= this.#clock.now()) {
      const told = introductions.after(roster);
      if (told !== roster) return { kind: "save", roster: told };
      introductions.forget();
    }
    const isQuiet = roster.members.every(({ id }) => voters.includes(id));
    const isDone = isQuiet && introductions.dueAt === Number.POSITIVE_INFINITY;
    return isDone || step.kind === "wait" ? step : { kind: "wait", awaited: [] };
  }

  #await(members: readonly ReplicaId[]): void {
    this.#awaited = members;
    this.#stuck.changed();
  }

  get alarms(): readonly Words[] {
    return this.#stuck.alarms;
  }

  async #take(step: Extract<Step, { kind: "save" | "change" }>): Promise<void> {
    try {
      await this.#alone(() =>
        step.kind === "save" ? this.#saveIfStillDue(step.roster) : this.#changeIfStillDue(),
      );
    } catch (error) {
      // Whoever leads then looks again, and sees what has become of it.
      if (isBusy(error)) return;
      this.#ports.events.onFault("cannot change the members", error);
    }
  }

  /** The owner's rules go by the state, of which a new leader may not have the newest yet. */
  async #saveIfStillDue(roster: Roster): Promise<void> {
    if (this.#ports.ownerRules === undefined) return this.saveRoster(roster);
    await this.#ports.catchUp();
    const step = this.#next();
    if (step.kind === "save") await this.saveRoster(step.roster);
  }

  /**
   * A new leader may not have executed the last roster yet. A roster that is based on an old one has no effect (V4),
   * but a change of the voters would have.
   */
  async #changeIfStillDue(): Promise<void> {
    await this.#ports.catchUp();
    const step = nextStep(this.view());
    if (step.kind === "change") await this.changeMembers(step.voters);
  }

  #reconcileLater(): void {
    this.#timer ??= this.#clock.at(this.#clock.now() + LOOK_MS, () => {
      this.#timer = null;
      this.reconcile();
    });
  }

  /** What a leader has seen of the others may be out of date when it leads again. */
  #forget(): void {
    if (this.#timer !== null) this.#clock.cancel(this.#timer);
    this.#timer = null;
    this.#await([]);
    this.#progress.forget();
    this.#introductions.forget();
  }

  // 5. A step goes through the core. Neither kind checks whether it is a good one: that was decided above. Both reject
  // with `Unavailable` if nothing was changed, and with `OutcomeUnknown`.

  /** Resolves when the new roster has been executed here. */
  async saveRoster(roster: Roster): Promise<void> {
    if (!this.#core.isLeading) throw new Unavailable("only the leader changes the members: ask it");
    if (this.#saving.step !== null) throw new Unavailable("the members are being changed: try again");
    const saved = this.#ports.executor.roster;
    const replaces = saved?.slot ?? 0;
    const value = encodeRoster(replaces, roster);
    const { bytes } = rosterAfter(saved, replaces, value)!;
    const outcome = this.#saving.begin({ replaces, bytes });
    this.#ports.post({ kind: "saveRoster", value });
    await outcome;
  }

  onExecuted(): void {
    const { memberships, chosenUpTo } = this.#core;
    const isChosen = this.#changing.step !== null && memberships.newest.from > this.#changing.step.replaces;
    if (isChosen && !memberships.isPending(chosenUpTo)) this.#changing.end(null);
    const { step } = this.#saving;
    const saved = this.#ports.executor.roster;
    if (step === null || saved === null || saved.slot === step.replaces) return;
    if (bytesEqual(saved.bytes, step.bytes)) this.#saving.end(null);
    else this.#saving.end(new Unavailable("the members were not changed: another change came first"));
  }

  /** Resolves when the change applies. Without `sizes`, the sizes of the quorums follow from the current ones. */
  async changeMembers(voters: readonly ReplicaId[], sizes?: QuorumSizes): Promise<void> {
    const { isLeading, memberships, chosenUpTo } = this.#core;
    if (!isLeading) throw new Unavailable("only the leader changes the voters: ask it");
    if (this.#changing.step !== null || memberships.isPending(chosenUpTo)) {
      throw new Unavailable("another change of the voters is in progress: wait until it is done");
    }
    const { from, membership: before } = memberships.newest;
    const changed = sizes === undefined ? membershipAfter(before, voters) : membershipOf(voters, sizes);
    const disks = changed.voters.map((voter) => {
      const disk = this.#ports.diskOf(voter);
      if (disk !== null) return disk;
      throw errorOf(
        Unavailable,
        say`${replicaOf(voter)} cannot become a voter: it is not connected to the leader`,
      );
    });
    const membership = { ...withWitness(changed, witnessAmong(this.#ports.roster(), voters)), disks };
    const outcome = this.#changing.begin({ replaces: from, membership });
    this.#ports.post({ kind: "changeMembers", membership });
    await outcome;
  }

  /** A change of the voters was chosen, perhaps another one. */
  onChosen({ newest, next, firstFrom }: Memberships): void {
    const { step } = this.#changing;
    if (step === null || newest.from <= step.replaces) return;
    if (next !== null && firstFrom === step.replaces && isSame(next.membership, step.membership)) return;
    this.#changing.end(new Unavailable("the voters were not changed: another change came first"));
  }

  /** The voters from slot `from` on have everything (`paxos/extensions/reconfiguration/steps.ts`). */
  onSettled(from: Slot): void {
    this.#settledFrom = from;
  }

  /** Whether the voters before the newest ones are not needed any more, as far as this leader knows. */
  get isSettled(): boolean {
    const { next } = this.#core.memberships;
    return next === null || next.from === this.#settledFrom;
  }

  /** This replica does not lead any more, so it does not learn what becomes of its step. */
  onDeposed(): void {
    this.#changing.giveUp();
    this.#saving.giveUp();
  }

  stop(): void {
    this.#isStopped = true;
    this.#forget();
    this.onDeposed();
  }
}

/** A step that was given to the core, until its outcome is known or `STEP_MS` have passed. */
class InFlight<Details> {
  readonly #clock: Clock;
  /** What to say if the outcome stays unknown. */
  readonly #advice: string;
  /** Null if none is in flight. */
  step: Details | null = null;
  #timer: unknown = null;
  #settle: (error: Error | null) => void = () => {};

  constructor(clock: Clock, advice: string) {
    this.#clock = clock;
    this.#advice = advice;
  }

  begin(step: Details): Promise<void> {
    this.step = step;
    this.#timer = this.#clock.at(this.#clock.now() + STEP_MS, () => this.giveUp());
    return new Promise((resolve, reject) => {
      this.#settle = (error) => (error === null ? resolve() : reject(error));
    });
  }

  /** `error`: null if the step has taken effect. */
  end(error: Error | null): void {
    this.step = null;
    this.#clock.cancel(this.#timer);
    this.#settle(error);
  }

  giveUp(): void {
    if (this.step !== null) this.end(new OutcomeUnknown(this.#advice));
  }
}

// 6. Back at the caller, which has had the leader's answer since step 3.

async function untilDone(here: LocalReplica, isDone: () => boolean): Promise<void> {
  const { clock, requestTimeoutMs } = here.options;
  await here.waiters.until(() => isDone() || !here.isOpen, { at: clock.now() + requestTimeoutMs });
  if (isDone()) return;
  if (!here.isOpen) throw new Closed("the replica was closed while the members were changing");
  throw new OutcomeUnknown("the members are still changing: list them to see when that is done");
}

/** The change has been made, so it is no failure if this replica lags, or if a later change has replaced it. */
async function untilShown(here: LocalReplica, isShown: (roster: Roster) => boolean): Promise<void> {
  const at = here.options.clock.now() + REQUEST_WAIT_MS;
  await here.waiters.until(() => !here.isOpen || isShown(here.roster!), { at });
}

function find(here: LocalReplica, id: ReplicaId): MemberStatus | undefined {
  return here.members().find((member) => member.id === id);
}

/** A replica that lags also lacks the members that it has not heard of yet. */
function isGone({ roster }: LocalReplica, id: ReplicaId): boolean {
  return roster !== null && wasRemoved(roster, id);
}

function isSame(a: Membership, b: Membership): boolean {
  if (a.phase1 !== b.phase1 || a.phase2 !== b.phase2) return false;
  return String(a.voters) === String(b.voters) && String(a.disks) === String(b.disks);
}
