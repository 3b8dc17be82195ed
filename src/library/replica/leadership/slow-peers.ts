// Finds the peers whose links are much slower than those of a quorum, so that none stays the leader (E8). A link
// that makes progress counts as alive, so no election would replace such a leader, and every command would wait for it.
// But if all links are slow, elections only do harm. It takes a measurement to tell the two cases apart.

import type { ReplicaId } from "../../../paxos/terms/ballot.js";
import { isBusy } from "../calls/errors.js";
import { type Questions, Topic } from "../calls/questions.js";
import type { Congestion, CongestionPorts } from "../health/congestion.js";

/** A link is judged once it has been congested for this long. */
const SAMPLE_MS = 1000;
/** That is 12 Mbit/s. A busy process can make a fast link seem slow, but hardly so slow. */
const MAX_SLOW_BYTES_PER_MS = 1500;
const MUCH_FASTER = 4;
/** A slow link ends this early. The last exceeds the burst that a traffic shaper lets through at full speed. */
const PROBE_BYTES = [2 << 10, 8 << 10, 32 << 10, 128 << 10, 512 << 10];
/** A step that takes no longer may have been slow only because of the distance. */
const ROUND_TRIP_MS = 100;
const PROBE_EVERY_MS = 60_000;

export interface SlowPeersPorts extends CongestionPorts {
  readonly questions: Pick<Questions, "askMember" | "answerWith">;
  readonly congestion: Congestion;
  onBroken(error: Error): void;
}

export class SlowPeers {
  readonly #ports: SlowPeersPorts;
  /** The last probe of each peer. Its rate is 0 unless all its steps have been quick. */
  readonly #probes = new Map<ReplicaId, { readonly at: number; bytesPerMs: number }>();

  constructor(ports: SlowPeersPorts) {
    this.#ports = ports;
    ports.questions.answerWith(Topic.probe, async ([step = 0]) => new Uint8Array(PROBE_BYTES[step] ?? 0));
  }

  /** Whether the link to `peer` is congested now, and a quorum is known to have much faster ones. */
  has(peer: ReplicaId): boolean {
    const rate = this.#slowRateOf(peer);
    if (rate === null) return false;
    const isFaster = (other: ReplicaId): boolean =>
      (this.#probes.get(other)?.bytesPerMs ?? 0) > MUCH_FASTER * rate;
    return this.#ports.isQuorumWith(this.#uncongested.filter(isFaster));
  }

  onCarrying(peer: ReplicaId): void {
    const ports = this.#ports;
    const rate = this.#slowRateOf(peer);
    if (rate === null || !ports.congestion.isStraggler(peer)) return;
    for (const other of this.#uncongested) {
      const last = this.#probes.get(other);
      if (last === undefined || ports.now() >= last.at + PROBE_EVERY_MS)
        this.#probe(other, MUCH_FASTER * rate).catch(ports.onBroken);
    }
  }

  get #uncongested(): ReplicaId[] {
    return this.#ports.linked().filter((peer) => this.#ports.congestion.of(peer) === null);
  }

  /** In bytes per millisecond. Null unless the link is congested at a low rate. */
  #slowRateOf(peer: ReplicaId): number | null {
    const period = this.#ports.congestion.of(peer);
    if (period === null || period.ms < SAMPLE_MS) return null;
    const rate = period.bytes / period.ms;
    return rate <= MAX_SLOW_BYTES_PER_MS ? rate : null;
  }

  async #probe(peer: ReplicaId, wantedBytesPerMs: number): Promise<void> {
    const ports = this.#ports;
    const probe = { at: ports.now(), bytesPerMs: 0 };
    this.#probes.set(peer, probe);
    try {
      for (const [step, bytes] of PROBE_BYTES.entries()) {
        const since = ports.now();
        await ports.questions.askMember(peer, Topic.probe, Uint8Array.of(step), since);
        const ms = ports.now() - since;
        if (ms > Math.max(ROUND_TRIP_MS, bytes / wantedBytesPerMs)) return;
        if (step === PROBE_BYTES.length - 1) probe.bytesPerMs = bytes / ms;
      }
    } catch (error) {
      if (!isBusy(error)) throw error;
    }
  }
}
