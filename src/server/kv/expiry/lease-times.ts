// Renews leases and tells how long they still last, on any member: the leader is asked, wherever it is. This takes no
// entry in the log, unless a renewal has to remove a checkpoint.

import { ByteReader, ByteWriter } from "../../../base/bytes.js";
import type { CancelSignal } from "../../../base/cancel.js";
import type { Distribution } from "../../../base/histogram.js";
import { sleep } from "../../../base/wait.js";
import { readLeaseId, writeLeaseId } from "../state/lease-codec.js";
import { LeaseKeeper, type LeaseKeeperOptions, type LeaseReplica } from "./lease-keeper.js";

const RENEW = 1;
const REMAINING = 2;
const RETRY_MS = 50;

export interface AskingReplica extends LeaseReplica {
  /** Asks the program beside the leader, which may be this one. Rejects if the leader changes before the answer. */
  askLeader(
    question: Uint8Array,
    options: { readonly signal?: CancelSignal | undefined },
  ): Promise<Uint8Array>;
  /** How this program answers while its replica leads. */
  answerQuestions(answer: (question: Uint8Array) => Promise<Uint8Array>): void;
  on(event: "leader", listener: () => void): unknown;
}

export interface LeaseTimesOptions extends LeaseKeeperOptions {
  readonly replica: AskingReplica;
  /** How long a call looks for a leader that answers. */
  readonly timeoutMs: number;
}

export class LeaseTimes {
  readonly #options: LeaseTimesOptions;
  readonly keeper: LeaseKeeper;

  constructor(options: LeaseTimesOptions) {
    const { replica } = options;
    this.#options = options;
    this.keeper = new LeaseKeeper(options);
    replica.on("leader", () => this.keeper.update());
    replica.answerQuestions((question) => this.#answer(question));
    this.keeper.update();
  }

  /** For the metrics. Renewals count where the leader is. */
  get counts(): { readonly ttls: Distribution; readonly ended: number; readonly renewed: number } {
    const { ttls, ended } = this.#options.state.leases;
    return { ttls, ended, renewed: this.keeper.renewed };
  }

  /** How many leases there are, according to the state here. */
  get size(): number {
    return this.#options.state.leases.size;
  }

  stop(): void {
    this.keeper.stop();
  }

  /** Starts the lease's time again, and returns its TTL in seconds; 0: there is no such lease. */
  renew(id: bigint, signal?: CancelSignal): Promise<number> {
    return this.#ask(RENEW, id, signal);
  }

  /** Returns the seconds that are left; null: there is no such lease. */
  async remaining(id: bigint, signal?: CancelSignal): Promise<number | null> {
    const answer = await this.#ask(REMAINING, id, signal);
    return answer === 0 ? null : answer - 1;
  }

  async #ask(kind: number, id: bigint, signal: CancelSignal | undefined): Promise<number> {
    const { replica, clock, timeoutMs } = this.#options;
    const writer = new ByteWriter(16);
    writer.u8(kind);
    writeLeaseId(writer, id);
    const until = clock.now() + timeoutMs;
    for (;;) {
      try {
        return new ByteReader(await replica.askLeader(writer.finish(), { signal })).varint();
      } catch (error) {
        if (signal?.aborted || clock.now() >= until) throw error;
      }
      await sleep(clock, RETRY_MS);
    }
  }

  async #answer(question: Uint8Array): Promise<Uint8Array> {
    const reader = new ByteReader(question);
    const kind = reader.u8();
    const id = readLeaseId(reader);
    if (reader.failed || (kind !== RENEW && kind !== REMAINING)) throw new TypeError("unknown question");
    const answer =
      kind === RENEW ? await this.keeper.renew(id) : ((await this.keeper.remaining(id)) ?? -1) + 1;
    const writer = new ByteWriter(16);
    writer.varint(answer);
    return writer.finish();
  }
}
