// The members of the cluster, at one replica: who they are, how this one tells the others about itself, and what it
// does when they change.

import { wasRemoved } from "../../../paxos/cluster/roster.js";
import type { ReplicaId } from "../../../paxos/terms/ballot.js";
import { Unavailable } from "../calls/errors.js";
import { Topic } from "../calls/questions.js";
import { Introductions } from "./introductions.js";
import { KnownPeers } from "./known-peers.js";
import { MemberCalls, type MemberCallsPorts } from "./member-calls.js";
import { MemberError } from "./member-error.js";
import { MemberRemoved } from "./member-removed.js";
import { completed, type MemberStatus, rosterOfSettings, statusOf } from "./member-status.js";
import type { Settings } from "./ports.js";
import { MembershipReconciler } from "./reconciler.js";
import {
  decodeAnswer,
  decodeRequest,
  encodeAnswer,
  encodeRequest,
  type Introduction,
  type MemberAnswer,
  type MemberRequest,
} from "./requests.js";

/** How long to wait before this replica introduces itself again, if the others do not know it yet. */
const INTRODUCE_MS = 1000;
/** How long a removed replica goes on. */
const DEPART_MS = 500;

export interface MembersPorts extends MemberCallsPorts {
  answerQuestions(answer: (question: Uint8Array) => Promise<Uint8Array>, topic: number): void;
  /** Resolves when everything that was answered before the call has been executed here. */
  catchUp(): Promise<void>;
  setPeers(peers: ReadonlyMap<ReplicaId, string>): void;
  onFault(text: string, error: unknown): void;
  /** This replica was removed from its cluster. */
  onRemoved(error: MemberRemoved): void;
}

export class Members {
  readonly #ports: MembersPorts;
  readonly calls: MemberCalls;
  readonly #reconciler: MembershipReconciler;
  readonly #introductions: Introductions;
  readonly #peers: KnownPeers;
  /** What was seen last: nothing is to be done until one of them changes. */
  #seen: readonly unknown[];
  /**
   * Whether the leader knows what this replica says about itself. Once that is in the roster, this replica does not
   * repeat it in this run, so that `update` has the last word.
   */
  #isIntroduced: boolean;
  #introducing: unknown;
  /** Not null once this replica was removed. */
  #departing: unknown;

  constructor(ports: MembersPorts) {
    this.#ports = ports;
    this.calls = new MemberCalls(ports, () => this.list());
    this.#introductions = new Introductions(ports.settings);
    this.#peers = new KnownPeers(ports);
    this.#reconciler = new MembershipReconciler({
      introductions: this.#introductions,
      settings: ports.settings,
      clock: ports.clock,
      leading: () => {
        const here = ports.running();
        return here?.isLeading === true ? here : null;
      },
      catchUp: ports.catchUp,
      onFault: ports.onFault,
    });
    this.#seen = [];
    this.#isIntroduced = false;
    this.#introducing = null;
    this.#departing = null;
    ports.answerQuestions(
      async (question) => encodeAnswer(await this.#answer(decodeRequest(question))),
      Topic.members,
    );
  }

  get #settings(): Settings {
    return this.#ports.settings();
  }

  list(): readonly MemberStatus[] {
    const here = this.#ports.running();
    const known = this.#settings.cluster.members;
    const { members } = here?.roster ?? rosterOfSettings(known);
    const voters = here?.voters ?? known.map(({ id }) => id);
    return members.map((member) => statusOf(completed(member, known), voters));
  }

  /** Call this when the leader or the state may have changed. It is often called in vain. */
  changed(): void {
    const { running, leader } = this.#ports;
    const here = running();
    if (here === null) return;
    const { roster, voters, isLeading, isSettled } = here;
    const now = [roster, voters, isLeading, isSettled, leader()];
    const before = this.#seen;
    if (now.every((value, i) => value === before[i])) return;
    this.#seen = now;
    if (roster !== before[0] && here.isRosterSaved) {
      here.knowMembers(roster.members);
      this.#peers.know(roster);
      if (wasRemoved(roster, this.#settings.id)) this.#depart();
    }
    // The next leader may have been started with other settings.
    if (!here.isRosterSaved && leader() !== before[4]) this.#isIntroduced = false;
    this.#reconciler.reconcile();
    void this.#introduce();
  }

  /** This replica was removed. Whoever asked it for that still gets an answer. */
  #depart(): void {
    const { clock, onRemoved } = this.#ports;
    const error = new MemberRemoved(this.#settings.id);
    this.#departing ??= clock.at(clock.now() + DEPART_MS, () => onRemoved(error));
  }

  /** Call this when a replica was connected or disconnected. */
  linksChanged(): void {
    this.#reconciler.reconcile();
  }

  stop(): void {
    this.#reconciler.stop();
    this.#peers.stop();
    for (const timer of [this.#introducing, this.#departing]) {
      if (timer !== null) this.#ports.clock.cancel(timer);
    }
  }

  async #introduce(): Promise<void> {
    const { clock, running, leader, isOpen, askLeader } = this.#ports;
    const here = running();
    if (this.#isIntroduced || this.#introducing !== null || here === null || leader() === 0 || !isOpen())
      return;
    this.#introducing = clock.at(clock.now() + INTRODUCE_MS, () => {
      this.#introducing = null;
      void this.#introduce();
    });
    const { id, cluster, about } = this.#settings;
    const own = cluster.members.find((member) => member.id === id);
    const clients = here.isWitness ? { clientUrls: [] } : {};
    const member = { ...own, ...about, ...clients, id, diskId: here.diskId };
    try {
      const answer = await askLeader(encodeRequest({ kind: "introduce", member }), Topic.members);
      this.#isIntroduced = decodeAnswer(answer) === id;
    } catch {
      // It introduces itself again soon.
    }
  }

  /** At the leader. */
  async #answer(request: MemberRequest): Promise<MemberAnswer> {
    if (request.kind === "introduce") return { id: this.#hear(request.member) };
    try {
      return { id: await this.#reconciler.save(request) };
    } catch (error) {
      if (!(error instanceof MemberError || error instanceof Unavailable)) throw error;
      return { refusal: error.code, message: error.message };
    }
  }

  /** Returns 0 if the member has to introduce itself again. */
  #hear(member: Introduction): ReplicaId {
    const { running, clock } = this.#ports;
    const here = running();
    if (here?.isLeading !== true) return 0;
    const isKnown = this.#introductions.hear(here.roster, member, clock.now());
    this.#reconciler.reconcile();
    return isKnown ? member.id : 0;
  }
}
