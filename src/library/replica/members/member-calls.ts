// The calls that change the members, on any replica. The leader saves what is asked for; the caller then waits here
// until it has happened. A call whose leader dies is repeated at the next one.
import { checkKnown } from "../../../base/known-options.js";
import type { ReplicaId } from "../../../paxos/terms/ballot.js";
import { type GivenQuorums, majoritySizes, ruleOf } from "../../../paxos/terms/quorum-sizes.js";
import { Closed, OutcomeUnknown, Unavailable } from "../calls/errors.js";
import { Topic } from "../calls/questions.js";
import type { Waiters } from "../calls/waiters.js";
import type { Clock } from "../ports.js";
import { type CheckAddress, checkId, checkNewAddress, checkNewMember } from "./check-requests.js";
import { MemberError } from "./member-error.js";
import type { MemberStatus } from "./member-status.js";
import type { RunningReplica, Settings } from "./ports.js";
import {
  decodeAnswer,
  encodeRequest,
  type MemberRequest,
  type NewAddress,
  type NewMember,
} from "./requests.js";

/** How long to wait before a request is sent again. */
const AGAIN_MS = 100;

export interface MemberCallsPorts {
  settings(): Settings;
  readonly clock: Clock;
  readonly timeoutMs: number;
  readonly waiters: Waiters;
  readonly isOpen: () => boolean;
  leader(): ReplicaId;
  /** Null until this replica takes part. */
  running(): RunningReplica | null;
  askLeader(question: Uint8Array, topic: number): Promise<Uint8Array>;
}

export class MemberCalls {
  readonly #ports: MemberCallsPorts;
  readonly #list: () => readonly MemberStatus[];

  constructor(ports: MemberCallsPorts, list: () => readonly MemberStatus[]) {
    this.#ports = ports;
    this.#list = list;
  }

  async add(member: NewMember): Promise<MemberStatus> {
    checkNewMember(member, this.#checkAddress);
    const id = await this.#request({ kind: "add", member });
    await this.#until(() => this.#find(id) !== undefined);
    return this.#find(id)!;
  }

  async promote(id: ReplicaId): Promise<void> {
    checkId(id, "id");
    await this.#request({ kind: "promote", id });
    await this.#until(() => this.#find(id)?.isVoter !== false);
    if (this.#find(id) !== undefined) return;
    throw new MemberError("MEMBER_NOT_FOUND", `member ${id} was removed before it could vote`);
  }

  async remove(id: ReplicaId): Promise<void> {
    checkId(id, "id");
    await this.#request({ kind: "remove", id });
    await this.#until(() => this.#find(id) === undefined);
  }

  async update(id: ReplicaId, to: NewAddress): Promise<void> {
    checkId(id, "id");
    checkNewAddress(to, this.#checkAddress);
    await this.#request({ kind: "update", id, to });
  }

  async changeQuorums(given: GivenQuorums): Promise<void> {
    checkKnown("changeQuorums", given, ["accept", "prepare"]);
    const { settings, running } = this.#ports;
    const voters = running()?.voters.length ?? settings().cluster.members.length;
    const rule = ruleOf(voters, given);
    await this.#request({ kind: "quorums", sizes: rule === "majority" ? majoritySizes(voters) : rule });
  }

  get #checkAddress(): CheckAddress {
    return this.#ports.settings().checkAddress ?? (() => {});
  }

  #find(id: ReplicaId): MemberStatus | undefined {
    return this.#list().find((member) => member.id === id);
  }

  /** Resolves with the id of the member. */
  async #request(request: MemberRequest): Promise<ReplicaId> {
    const { clock, timeoutMs, isOpen, leader, running, askLeader } = this.#ports;
    const end = clock.now() + timeoutMs;
    let nextId = 0;
    let refusal = new Unavailable("there is no leader that could change the members");
    let sent: MemberRequest = request;
    while (clock.now() < end) {
      if (leader() !== 0 || !isOpen()) {
        nextId ||= running()?.roster.nextId ?? 0;
        const answer = await askLeader(encodeRequest(sent), Topic.members).catch((error) => {
          if (!(error instanceof Unavailable) || !isOpen()) throw error;
          return null;
        });
        if (answer === null) sent = { ...request, again: nextId } as MemberRequest;
        else {
          try {
            return decodeAnswer(answer);
          } catch (error) {
            if (!(error instanceof Unavailable)) throw error;
            refusal = error;
          }
        }
      }
      await new Promise<void>((resolve) => void clock.at(clock.now() + AGAIN_MS, resolve));
    }
    if (sent === request) throw refusal;
    throw new OutcomeUnknown("no leader has answered: list the members before you try again");
  }

  /** Waits until `condition` holds here. */
  async #until(condition: () => boolean): Promise<void> {
    const { clock, timeoutMs, waiters, isOpen } = this.#ports;
    const end = clock.now() + timeoutMs;
    const isOver = () => condition() || !isOpen() || clock.now() >= end;
    await waiters.within(timeoutMs, waiters.until(isOver));
    if (condition()) return;
    if (!isOpen()) throw new Closed("the replica was closed while the members were changing");
    throw new OutcomeUnknown("the members are still changing: list them to see when that is done");
  }
}
