// Lets one admin port speak for the whole cluster. Every replica of a program has an agent, with or without a port:
// it reports to the others, and hands over the leadership when one of them asks.
import { RELEASES } from "../../base/protocol-versions.js";
import { RELEASE } from "../../base/release.js";
import { messageOf } from "../../base/thrown.js";
import { decodeUtf8, encodeUtf8 } from "../../base/utf8.js";
import { inTime } from "../../base/wait.js";
import type { EmbeddedParts } from "../api/embed.js";
import { nullIfBusy, OutcomeUnknown, Unavailable } from "../replica/calls/errors.js";
import { Topic } from "../replica/calls/questions.js";
import type { MemberStatus } from "../replica/members/member-status.js";
import type { Replica } from "../replica/replica.js";
import type { MemberOverview, MemberReport } from "./facts.js";

/** A member that hangs must not hold up the status of the others. */
const REPORT_TIMEOUT_MS = 750;

/** The part of a report that only the product knows. */
export type ProductReport = Pick<MemberReport, "alarms" | "writes">;

/** These take and give plain data, so another thread can call them. */
export interface AgentCalls {
  survey(): Promise<MemberOverview[]>;
  /** Like `transferLeadership`, but on any replica. */
  moveLeader(to: number): Promise<void>;
}

export class Agent<C, R, Q, A> {
  readonly #replica: Replica<C, R, Q, A>;
  readonly #backups: EmbeddedParts["backups"];
  readonly #describe: () => Promise<ProductReport>;
  /** Callers share the survey that is running, so many of them cost the cluster no more than one. */
  #survey: Promise<MemberOverview[]> | null = null;

  readonly calls: AgentCalls = {
    survey: () => {
      this.#survey ??= this.#askAll().finally(() => {
        this.#survey = null;
      });
      return this.#survey;
    },
    moveLeader: (to) => this.#moveLeader(to),
  };

  constructor(
    replica: Replica<C, R, Q, A>,
    backups: EmbeddedParts["backups"],
    describe: () => Promise<ProductReport>,
  ) {
    this.#replica = replica;
    this.#backups = backups;
    this.#describe = describe;
    replica.answerQuestions(async () => encodeJson(await this.#ownReport()), Topic.report);
    replica.answerQuestions(
      async (question) => encodeJson(await this.#handOver(decodeJson(question)).then(() => null, messageOf)),
      Topic.moveLeader,
    );
  }

  async #ownReport(): Promise<MemberReport> {
    const ofProduct = await this.#describe();
    const { appliedUpTo, lagMs, clock } = this.#replica;
    const lastAt = this.#backups?.lastAt?.();
    return {
      ...ofProduct,
      release: RELEASE,
      appliedUpTo,
      lagMs: Number.isFinite(lagMs) ? Math.round(lagMs) : null,
      backups:
        lastAt === undefined
          ? null
          : { lastAgeMs: lastAt === 0 ? null : Math.max(0, clock.wallNow() - lastAt) },
    };
  }

  #askAll(): Promise<MemberOverview[]> {
    const replica = this.#replica;
    const { id: self, leader, connected } = replica.status();
    return Promise.all(
      replica.members().map(async (member) => {
        const { id, name, address } = member;
        const isConnected = id === self || connected.includes(id);
        const report = isConnected ? await this.#reportOf(id) : null;
        const release = report?.release ?? RELEASES.get(replica.protocolVersionOf(id)) ?? null;
        return { id, name, address, role: roleOf(member, leader, isConnected), isConnected, release, report };
      }),
    );
  }

  async #reportOf(id: number): Promise<MemberReport | null> {
    const replica = this.#replica;
    // A replica that is fenced asks no questions, but its own alarms matter most then.
    if (id === replica.options.id) return this.#ownReport();
    const asking = replica.askMember(id, Topic.report, new Uint8Array(0)).catch(nullIfBusy);
    const answer = await inTime(replica.clock, REPORT_TIMEOUT_MS, asking);
    return answer && decodeJson(answer);
  }

  async #moveLeader(to: number): Promise<void> {
    const replica = this.#replica;
    replica.checkOpen();
    if (replica.leader === 0) throw new Unavailable(`there is no leader to move${replica.explain()}`);
    // A question to the leader as such would end when the leader changes, which is the very purpose of this one.
    const answer = await replica
      .askMember(replica.leader, Topic.moveLeader, encodeJson(to))
      .catch(nullIfBusy);
    if (answer === null)
      throw new OutcomeUnknown(
        "the leader has not answered, or its release is older than 0.7.0: look at the status",
      );
    const refusal: string | null = decodeJson(answer);
    if (refusal !== null) throw new Unavailable(refusal);
  }

  async #handOver(to: number): Promise<void> {
    const { id, connected } = this.#replica.status();
    if (to !== id && !connected.includes(to))
      throw new Unavailable("the leader has no connection to that member: start it, or choose another one");
    await this.#replica.transferLeadership(to);
  }
}

export function roleOf(
  { id, goal, isVoter, isWitness, hasStarted }: MemberStatus,
  leader: number,
  isConnected: boolean,
): MemberOverview["role"] {
  // Until discovery has given a replica its id, that is 0.
  if (id === 0) return "joining";
  if (id === leader) return "leader";
  if (goal === "gone") return "leaving";
  if (isVoter) return isWitness ? "witness" : "follower";
  if (goal === "learner") return "learner";
  // One that has run and is away makes no progress towards a vote.
  return hasStarted && !isConnected ? "non-voter" : "joining";
}

function encodeJson(value: unknown): Uint8Array {
  return encodeUtf8(JSON.stringify(value));
}

function decodeJson<Value>(bytes: Uint8Array): Value {
  return JSON.parse(decodeUtf8(bytes) ?? "");
}
