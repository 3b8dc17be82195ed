// Watches what crosses the border of one replica, for the invariants `sendsLittle` (B1) and `statusIsCurrent` (B2).
import assert from "node:assert/strict";
import type { RemoteReplica } from "../../../src/database/program/remote-replica.js";
import type { Delivery } from "../../../src/library/threads/thread-port.js";
import type { PageLife } from "../../../test/support/page-cluster.js";
import type { ProgramThread } from "./program-thread.js";

/** One update, and the news of a crash with its readings. Each answer may have an update ahead of it, too. */
const MAX_UNASKED = 3;
/** Reading the status is costly, so while the leader and the members stay, only every so many answers are checked. */
const CHECK_EVERY = 16;

export class BorderWatch {
  readonly #life: PageLife;
  readonly #remote: RemoteReplica;
  /** The deliveries without an answer that are on their way to the program, less the answers that are. */
  #unasked = 0;
  #answered = 0;
  #lastView = "";
  /** The deliveries to the program so far. */
  wakeUps = 0;
  /** The program's calls so far that wait for an answer. */
  questions = 0;

  constructor(life: PageLife, thread: ProgramThread, remote: RemoteReplica) {
    this.#life = life;
    this.#remote = remote;
    thread.inbound.onPost = (delivery) => this.#onInbound(delivery);
    thread.outbound.onPost = ({ synodItems }) => {
      for (const item of synodItems)
        if ("kind" in item && item.kind === "call" && item.number !== undefined) this.questions += 1;
      return null;
    };
  }

  #onInbound({ synodItems }: Delivery): () => void {
    const answers = synodItems.filter((item) => "kind" in item && item.kind !== "call").length;
    const unasked = answers === 0 ? 1 : -answers;
    const checkStatus = answers > 0 ? this.#expectStatus() : null;
    this.wakeUps += 1;
    this.#unasked += unasked;
    return () => {
      assert.ok(
        this.#unasked <= MAX_UNASKED,
        `sendsLittle: ${this.#unasked} deliveries that it has not asked for wait for program ${this.#life.id}`,
      );
      this.#unasked -= unasked;
      if (this.#remote.port.isOpen) checkStatus?.();
    };
  }

  /** When an answer arrives, the program must know what the replica knew when that set out. */
  #expectStatus(): (() => void) | null {
    const { id, replica } = this.#life;
    if (!replica.isReadable) return null;
    const view = `${replica.leader} ${replica.roster?.members.length} ${replica.voters}`;
    this.#answered += 1;
    if (view === this.#lastView && this.#answered % CHECK_EVERY !== 0) return null;
    this.#lastView = view;
    const { leader, appliedUpTo } = replica.status();
    const expected = summaryOf(leader, replica.members());
    return () => {
      const status = this.#remote.status();
      const found = summaryOf(status.leader, this.#remote.remote.readings.members);
      assert.equal(found, expected, `statusIsCurrent: program ${id} has ${found} instead of ${expected}`);
      // A copy of another replica's state may have taken it back meanwhile.
      assert.ok(
        status.appliedUpTo >= Math.min(appliedUpTo, replica.appliedUpTo),
        `statusIsCurrent: program ${id} has slot ${status.appliedUpTo} after an answer from ${appliedUpTo}`,
      );
    };
  }
}

function summaryOf(leader: number, members: readonly { id: number; isVoter: boolean }[]): string {
  return `the leader ${leader} of ${members.map(({ id, isVoter }) => (isVoter ? id : `(${id})`))}`;
}
