// Takes the leadership from a leader whose links are much slower than those between the others (E8). A link that makes
// progress counts as alive, so no election would replace that leader, and every command would wait for it. If all links
// are slow, another leader would not help. Only a measurement tells the two cases apart.

import { ByteReader, ByteWriter } from "../../../base/bytes.js";
import type { ReplicaId } from "../../../paxos/terms/ballot.js";
import { isBusy } from "../calls/errors.js";
import { type Questions, Topic } from "../calls/questions.js";
import type { Congestion, CongestionPorts } from "../health/congestion.js";
import type { Leadership } from "./handover.js";

/** A leader stays if it has a quorum on links that have delayed nothing for this long. */
const FREE_MS = 1000;
const PROBE_BYTES = 32 << 10;
/** A link that takes this long for a probe has 26 Mbit/s or less. Shorter times are mostly noise. */
const SLOW_PROBE_MS = 10;
const MUCH_FASTER = 4;
const MEASURE_EVERY_MS = 10_000;

const Request = { nothing: 0, probe: 1, handOver: 2 } as const;
type Request = (typeof Request)[keyof typeof Request];

export interface SlowLeaderPorts extends CongestionPorts {
  readonly self: ReplicaId;
  readonly questions: Pick<Questions, "askMember" | "answerWith">;
  readonly congestion: Congestion;
  /** Whether this replica could lead now. */
  isFit(): boolean;
  onBroken(error: Error): void;
}

export class SlowLeader {
  readonly #leadership: Leadership;
  readonly #ports: SlowLeaderPorts;
  #measureAt = Number.NEGATIVE_INFINITY;

  constructor(leadership: Leadership, ports: SlowLeaderPorts) {
    this.#leadership = leadership;
    this.#ports = ports;
    ports.questions.answerWith(Topic.slowLeader, async (question) => {
      const reader = new ByteReader(question);
      const request = reader.varint();
      if (request === Request.handOver) this.#handOver(reader.varint());
      return new Uint8Array(request === Request.probe ? PROBE_BYTES : 0);
    });
  }

  onCarrying(peer: ReplicaId): void {
    const ports = this.#ports;
    const now = ports.now();
    const isCongested = ports.congestion.isCongested(peer);
    if (peer !== this.#leadership.leader || !isCongested || now < this.#measureAt || !ports.isFit()) return;
    this.#measureAt = now + MEASURE_EVERY_MS;
    this.#challenge(peer).catch((error: Error) => ports.onBroken(error));
  }

  async #challenge(leader: ReplicaId): Promise<void> {
    const ports = this.#ports;
    const others = ports.linked().filter((peer) => peer !== leader && this.#leadership.voters.includes(peer));
    if (!ports.isQuorumWith(others)) return;
    const [leaderMs, ...times] = await Promise.all([leader, ...others].map((peer) => this.#probeMs(peer)));
    // The leader's answer may have timed out behind its other messages.
    const slowMs = leaderMs ?? SLOW_PROBE_MS;
    const faster = others.filter((_, i) => (times[i] ?? Number.POSITIVE_INFINITY) * MUCH_FASTER <= slowMs);
    if (slowMs >= SLOW_PROBE_MS && ports.isQuorumWith(faster) && ports.isFit())
      await this.#ask(leader, Request.handOver);
  }

  /** The probe follows an empty answer, so the time between the two includes neither the distance nor any queue. */
  async #probeMs(peer: ReplicaId): Promise<number | null> {
    const [start, end] = await Promise.all([
      this.#ask(peer, Request.nothing),
      this.#ask(peer, Request.probe),
    ]);
    return start === null || end === null ? null : end - start;
  }

  /** Resolves with the time of the answer, or with null if there is none. */
  async #ask(peer: ReplicaId, request: Request): Promise<number | null> {
    const { self, now, questions } = this.#ports;
    const writer = ByteWriter.forShort();
    writer.varint(request);
    writer.varint(self);
    try {
      await questions.askMember(peer, Topic.slowLeader, writer.take(), now());
      return now();
    } catch (error) {
      if (isBusy(error)) return null;
      throw error;
    }
  }

  /** The challenger knows only its own link to this leader, which may have a quorum on faster ones. */
  #handOver(to: ReplicaId): void {
    if (!this.#ports.congestion.hasFreeQuorum(FREE_MS) && !this.#leadership.mayRefuse(to))
      this.#leadership.transfer(to);
  }
}
