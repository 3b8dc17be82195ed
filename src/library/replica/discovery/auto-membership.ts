// What a running member that uses discovery does in place of an operator (G7, G8): it looks for members that are
// missing, and while it leads, it admits new ones and removes those that stay away.

import type { ReplicaId } from "../../../paxos/terms/ballot.js";
import type { Answer, Inquiry, PeerInfo } from "../../wire/newcomer.js";
import { isBusy } from "../calls/errors.js";
import { MemberError } from "../members/member-error.js";
import type { MemberStatus } from "../members/member-status.js";
import type { Entrant, MemberAnswer, MemberRequest } from "../members/requests.js";
import type { Identity } from "../ports.js";
import type { Replica } from "../replica.js";
import type { ReplicaConfig } from "../replica-config.js";
import { areRivals, rivalsText } from "./founding.js";
import type { DiscoveryPorts, DiscoverySettings } from "./settings.js";
import { peersIn, Survey } from "./survey.js";

const TICK_MS = 500;
const REPORT_AGAIN_MS = 60_000;
/** With a leader, the roster soon has the address of a member that has moved. */
const TICKS_WITH_LEADER = 10;
/** A member that was just admitted has this long to connect. */
const ARRIVAL_MS = 60_000;
/** Long enough to restart all members with a larger size. */
const OUTGROWN_MS = 600_000;

export interface KeptReplica
  extends Pick<
    Replica<never, never, never, never>,
    "leader" | "isOpen" | "members" | "status" | "removeMember"
  > {
  readonly options: ReplicaConfig;
  readonly reconciler: { answer(request: MemberRequest): Promise<MemberAnswer> } | null;
}

export interface AutoMembershipOptions {
  readonly replica: KeptReplica;
  readonly identity: Identity;
  readonly settings: DiscoverySettings;
  readonly ports: DiscoveryPorts;
  /** Where the other members of this cluster have answered. */
  onFound(addresses: ReadonlyMap<ReplicaId, string>): void;
}

export class AutoMembership {
  readonly #options: AutoMembershipOptions;
  readonly #survey: Survey;
  /** For how long each member has had no connection to this one, counting only time with a leader. */
  #awayMs = new Map<ReplicaId, number>();
  /** Why the last member that asked for a place was refused. */
  #refused: { readonly diskId: string; readonly text: string } | null = null;
  #ticks = 0;
  #outgrownMs = 0;
  #isSearching = false;
  #isChanging = false;
  #quietUntil = 0;
  #isStopped = false;
  #timer: unknown = null;

  constructor(options: AutoMembershipOptions) {
    this.#options = options;
    this.#survey = new Survey(options.ports);
  }

  begin(): void {
    const { clock } = this.#options.ports;
    if (!this.#isStopped) this.#timer = clock.at(clock.now() + TICK_MS, () => this.#tick());
  }

  /** `usual`: what a member without discovery would answer. */
  answer({ address, name, diskId, discovery }: Inquiry, usual: Answer): Answer {
    if (discovery === undefined) return usual;
    const { replica, identity, settings } = this.#options;
    this.#survey.hear(address);
    if (discovery.token === settings.token && name !== undefined && diskId !== undefined) {
      if ("place" in usual) return usual;
      if (discovery.enters === identity.clusterId && replica.leader === identity.replica)
        this.#admit({
          address,
          name,
          diskId,
          peerUrls: discovery.peerUrls,
          isWitness: name === settings.witness,
        });
    }
    const refusal = this.#refused?.diskId === diskId ? this.#refused?.text : undefined;
    // Asking at a dead address takes long.
    const { connected } = replica.status();
    const here = replica.members().filter(({ id }) => connected.includes(id));
    const card = this.#card;
    const knows = [...new Set([...here.map((member) => member.address), ...this.#survey.met])];
    return { card: { ...card, knows, running: { ...card.running!, refusal } } };
  }

  get #card(): PeerInfo {
    const { replica, identity, settings } = this.#options;
    const { diskId, clusterId, replica: id } = identity;
    const { name = "", address } = replica.options.cluster.members.find((member) => member.id === id)!;
    const running = { replica: id, leader: replica.leader };
    return { name, address, diskId, clusterId, token: settings.token, knows: [], running };
  }

  /** The new member asks again and again, so nothing is repeated here. */
  #admit(entrant: Entrant): void {
    this.#change(async () => {
      const answer = await this.#options.replica.reconciler!.answer({ kind: "enter", entrant });
      this.#refused = "refusal" in answer ? { diskId: entrant.diskId, text: answer.message } : null;
    });
  }

  #change(change: () => Promise<void>): void {
    if (this.#isChanging) return;
    this.#isChanging = true;
    void change()
      .catch((error: Error) => {
        const mayPass = isBusy(error) || error instanceof MemberError;
        if (!mayPass) this.#options.ports.report(`cannot change the members: ${error.message}`);
      })
      .finally(() => {
        this.#isChanging = false;
      });
  }

  #tick(): void {
    const { replica, identity } = this.#options;
    if (!replica.isOpen) return;
    const here = [identity.replica, ...replica.status().connected];
    const members = replica.members();
    const away = members.filter(({ id }) => !here.includes(id));
    // Without a leader, it may be this member that is away.
    const passed = replica.leader === 0 ? 0 : TICK_MS;
    this.#awayMs = new Map(away.map(({ id }) => [id, (this.#awayMs.get(id) ?? 0) + passed]));
    this.#ticks += 1;
    // The members that it lacks may have been restored as clusters of their own.
    const isIncomplete = away.length > 0 || members.length < this.#options.settings.size;
    if (replica.leader === 0 || (isIncomplete && this.#ticks % TICKS_WITH_LEADER === 0)) void this.#search();
    if (replica.leader === identity.replica) this.#retire(members);
    this.#checkSize(members.filter(({ id, isVoter }) => isVoter && here.includes(id)).length);
    this.begin();
  }

  async #search(): Promise<void> {
    if (this.#isSearching) return;
    const { identity, settings, ports, onFound } = this.#options;
    const { token } = settings;
    this.#isSearching = true;
    const asked = await this.#survey.round({ address: this.#card.address, discovery: { token } });
    this.#isSearching = false;
    if (this.#isStopped) return;
    const running = peersIn(asked).filter((card) => card.running !== undefined && card.token === token);
    const ours = running.filter((card) => !areRivals(card, this.#card));
    const others = ours.filter((card) => card.running!.replica !== identity.replica);
    onFound(new Map(others.map((card) => [card.running!.replica, card.address])));
    const rival = running.find((card) => !ours.includes(card));
    if (rival === undefined || ports.clock.now() < this.#quietUntil) return;
    this.#quietUntil = ports.clock.now() + REPORT_AGAIN_MS;
    ports.report(rivalsText(this.#card, rival));
  }

  /** A voter goes only when another one has come, so the cluster never shrinks below its size. */
  #retire(members: readonly MemberStatus[]): void {
    const { replica, settings, ports } = this.#options;
    const staying = members.filter(({ goal }) => goal !== "gone");
    const hasSpare = staying.filter(({ isVoter }) => isVoter).length > settings.size;
    const overdue = staying.find(({ id, isVoter }) => {
      const awayMs = this.#awayMs.get(id) ?? 0;
      return awayMs >= settings.replaceAfterMs && (isVoter ? hasSpare : awayMs >= ARRIVAL_MS);
    });
    if (overdue === undefined) return;
    const seconds = Math.round(this.#awayMs.get(overdue.id)! / 1000);
    this.#change(async () => {
      await replica.removeMember(overdue.id);
      ports.report(`removed ${overdue.name} (${overdue.address}), which had been away for ${seconds} s`);
    });
  }

  #checkSize(voters: number): void {
    const { settings, ports } = this.#options;
    this.#outgrownMs = voters > settings.size ? this.#outgrownMs + TICK_MS : 0;
    if (this.#outgrownMs !== OUTGROWN_MS) return;
    ports.report(
      `the cluster has grown to ${voters} voters, but the settings give its size as ${settings.size}: raise that, or ` +
        `${settings.size} members without data could form a second cluster while they see none of the others`,
    );
  }

  stop(): void {
    this.#isStopped = true;
    this.#survey.stop();
    if (this.#timer !== null) this.#options.ports.clock.cancel(this.#timer);
  }
}
