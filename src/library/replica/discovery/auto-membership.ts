// What a running member that uses discovery does in place of an operator (G7 to G9). While it leads, it admits new
// members and names those that have stayed away too long. It also says when it is ready, and when it may stop.

import { every, inTime, sleep } from "../../../base/wait.js";
import type { Member } from "../../../paxos/cluster/roster.js";
import type { ReplicaId } from "../../../paxos/terms/ballot.js";
import { REPLICA, Sentence, say, type Words, worded } from "../../faults/sentence.js";
import type { Disk } from "../../wal/disk.js";
import { isBusy } from "../calls/errors.js";
import { Topic } from "../calls/questions.js";
import { Absences } from "../members/absences.js";
import { MemberError } from "../members/member-error.js";
import type { LocalReplica, MembershipReconciler } from "../members/member-path.js";
import { decodeAnswer, type Entrant, encodeRequest } from "../members/requests.js";
import { lacksTolerance, type MembershipPolicy } from "../members/vote-handover.js";
import type { Network } from "../ports.js";
import { FaultLog } from "../reception.js";
import { DiscoveringNetwork, type DiscoveringReplica } from "./discovering-network.js";
import type { DiscoveryPorts, DiscoverySettings } from "./settings.js";

const TICK_MS = 500;
const ASK_AGAIN_MS = 50;
/** How long an orderly stop waits until the others can do without this member's vote. */
const RESIGN_MS = 3000;
/** A member that is still connected this long after it has resigned has started again. */
const RETURNED_MS = 4 * RESIGN_MS;
/** A member that was just admitted has this long to connect. */
const ARRIVAL_MS = 60_000;
/** Long enough to restart all members with a larger size. */
const OUTGROWN_MS = 600_000;

type Owner = LocalReplica &
  DiscoveringReplica & {
    readonly reconciler: Pick<MembershipReconciler, "answer" | "reconcile" | "view"> | null;
    followPolicy(): void;
  };

export class AutoMembership implements MembershipPolicy {
  readonly size: number;
  /** For the replica, in place of the one that was given. */
  readonly network: DiscoveringNetwork;
  overdue: readonly Member[] = [];
  readonly #replica: () => Owner;
  readonly #settings: DiscoverySettings;
  readonly #ports: DiscoveryPorts;
  readonly #faults: FaultLog;
  /** Of the members that have no connection to this one. */
  readonly #absences = new Absences();
  /** For how long each member that has resigned has been connected since. */
  #resignedMs = new Map<ReplicaId, number>();
  /** Why the last member that asked to be admitted was refused. */
  #refused: { readonly diskId: string; readonly text: string } | null = null;
  #outgrownMs = 0;
  /** It has started without a vote, and has not been ready yet. */
  #isNew = false;
  #isAdmitting = false;
  #isAsking = false;
  #isResigning = false;
  #stopTicking: (() => void) | undefined;

  constructor(network: Network, replica: () => Owner, settings: DiscoverySettings, ports: DiscoveryPorts) {
    this.size = settings.size;
    this.#replica = replica;
    this.#settings = settings;
    this.#ports = ports;
    this.#faults = new FaultLog(ports.clock, ({ text }) => ports.report(text));
    this.network = new DiscoveringNetwork(network, replica, settings, ports, {
      onListening: () => {
        this.#isNew = !replica().voters.includes(replica().options.id);
        if (replica().isOpen) this.#stopTicking = every(ports.clock, TICK_MS, () => this.#tick());
      },
      onFindings: () => {
        for (const alarm of this.alarms) this.#faults.tell(0, alarm);
        replica().followPolicy();
      },
      onEntrant: (entrant) => this.#answerEntrant(entrant),
    });
  }

  open(disk: Disk, onFailed: (error: Error) => void): Promise<void> {
    return this.network.open(disk, onFailed);
  }

  get #own(): Member | undefined {
    const { roster, options } = this.#replica();
    return roster?.members.find(({ id }) => id === options.id);
  }

  /** As after a restore: the cluster is to have several members, but has never had a second one. */
  get #isStillAlone(): boolean {
    return this.size > 1 && this.#replica().isStillAlone;
  }

  /** If the others have kept their old data, writes would go to two clusters (G13). */
  get refusal(): Words | null {
    const alarm = this.network.rivalAlarm;
    return alarm !== null && this.#isStillAlone ? alarm : null;
  }

  get holdReason(): Words | null {
    if (this.#replica().roster !== null || !this.#isStillAlone) return null;
    return this.network.rivalAlarm ?? this.network.doubt;
  }

  get unreadyReason(): Words | null {
    const reason = this.network.copyReason ?? this.holdReason ?? this.refusal;
    if (reason !== null) return reason;
    if (!this.#isNew || this.#own?.goal === "learner") return null;
    return say`a new ${REPLICA} waits for its vote, and until the cluster tolerates as many failures as its size promises: start whatever is down, or remove the members that are gone`;
  }

  get alarms(): readonly Words[] {
    const alarm = this.network.rivalAlarm ?? (this.network.isDoubtLasting ? this.holdReason : null);
    return alarm === null ? [] : [alarm];
  }

  /** Returns why the new member is not admitted, if that is known. A second member would end the refusal. */
  #answerEntrant(entrant: Entrant): string | undefined {
    const { leader, options } = this.#replica();
    const obstacle = this.holdReason ?? this.refusal;
    if (obstacle !== null) return worded(obstacle);
    if (leader !== options.id) return undefined;
    void this.#admit(entrant);
    return this.#refused?.diskId === entrant.diskId ? this.#refused.text : undefined;
  }

  /** The new member asks again and again, so nothing is repeated here. */
  async #admit(entrant: Entrant): Promise<void> {
    const { reconciler } = this.#replica();
    if (this.#isAdmitting) return;
    this.#isAdmitting = true;
    try {
      const answer = await reconciler!.answer({ kind: "enter", entrant });
      this.#refused = "refusal" in answer ? { diskId: entrant.diskId, text: answer.message } : null;
    } catch (error) {
      this.#onFailed(error);
    }
    this.#isAdmitting = false;
  }

  #onFailed(error: unknown): void {
    const mayPass = isBusy(error) || error instanceof MemberError;
    if (!mayPass) this.#ports.report(`cannot change the members: ${(error as Error).message}`);
  }

  #tick(): void {
    if (!this.#replica().isOpen) return;
    this.network.tick();
    const { reconciler, leader } = this.#replica();
    if (reconciler === null) return;
    const { self, roster, voters, linked } = reconciler.view();
    for (const { id, name, address } of leader === self ? this.overdue : []) {
      if (roster.members.some((member) => member.id === id)) continue;
      this.#ports.report(
        `removed ${name} (${address}), which had been away for ${Math.round(this.#absences.awayMs(id) / 1000)} s`,
      );
    }
    const away = roster.members.filter(({ id }) => id !== self && !linked.includes(id));
    this.#absences.setAway(away.map(({ id }) => id));
    this.#absences.pass(TICK_MS, leader);
    this.overdue = away.filter(({ id, wasVoter }) => {
      const leastMs = voters.includes(id) || wasVoter === true ? 0 : ARRIVAL_MS;
      return this.#absences.awayMs(id) >= Math.max(leastMs, this.#settings.replaceAfterMs);
    });
    if (this.overdue.length > 0) reconciler.reconcile();
    this.#checkSize(voters.filter((id) => away.every((member) => member.id !== id)).length);
    this.#reinstate(roster.members.filter(({ id, isStopping }) => isStopping && linked.includes(id)));
    void this.#arrive();
  }

  /** One that has returned without discovery, or with an earlier release, does not take its resignation back. */
  #reinstate(resigned: readonly Member[]): void {
    this.#resignedMs = new Map(resigned.map(({ id }) => [id, (this.#resignedMs.get(id) ?? 0) + TICK_MS]));
    for (const [id, ms] of this.#resignedMs) if (ms % RETURNED_MS === 0) void this.#announce(false, id);
  }

  /** Ends the wait of a new member, and takes back the resignation of an earlier run. */
  async #arrive(): Promise<void> {
    const replica = this.#replica();
    // Its own links count, because the leader may not have noticed yet that a machine has lost its power.
    const mayBeReady = (): boolean => {
      const view = replica.reconciler!.view();
      return this.#isNew && view.voters.includes(view.self) && !lacksTolerance(view, view.voters);
    };
    const isDue = mayBeReady() || this.#own?.isStopping === true;
    if (!isDue || this.#isAsking || this.#isResigning) return;
    this.#isAsking = true;
    if ((await this.#announce(false)) && mayBeReady()) this.#isNew = false;
    this.#isAsking = false;
    replica.waiters.wake();
  }

  get hasSpare(): boolean {
    if (this.#own?.goal !== "voter") return false;
    const { roster, linked } = this.#replica().reconciler!.view();
    // A new member can be ready before it is in the roster here: that of a witness is up to a second old (W3).
    const unlisted = linked.filter((id) => id >= roster.nextId);
    return roster.members.filter(({ goal }) => goal === "voter").length + unlisted.length > this.size;
  }

  async resign(): Promise<void> {
    const { clock } = this.#ports;
    this.#isResigning = true;
    for (const end = clock.now() + RESIGN_MS; this.#replica().isOpen && clock.now() < end;) {
      if (await inTime(clock, end - clock.now(), this.#announce(true))) return;
      await sleep(clock, ASK_AGAIN_MS);
    }
  }

  /** Resolves with whether the leader has drawn the consequences. */
  async #announce(isStopping: boolean, id = this.#replica().options.id): Promise<boolean> {
    const replica = this.#replica();
    try {
      const question = encodeRequest({ kind: "announce", id, isStopping });
      return decodeAnswer(await replica.askLeader(question, { topic: Topic.members })) === id;
    } catch (error) {
      this.#onFailed(error);
      return false;
    }
  }

  #checkSize(voters: number): void {
    const { size } = this;
    this.#outgrownMs = voters > size ? this.#outgrownMs + TICK_MS : 0;
    if (this.#outgrownMs !== OUTGROWN_MS) return;
    this.#ports.report(
      new Sentence([
        `the cluster has grown to ${voters} voters, but the settings give its size as ${size}: raise that, or `,
        say`${size} ${REPLICA}s without data could form a second cluster while they see none of the others`,
      ]),
    );
  }

  stop(): void {
    this.#stopTicking?.();
  }
}
