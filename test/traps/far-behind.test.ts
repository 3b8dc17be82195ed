// P9: a voter that is far behind gets values only while it is needed, and then votes up to a limit.
import assert from "node:assert/strict";
import { test } from "node:test";
import { ELECTION_MS as T } from "../../src/paxos/teaching/host.js";
import type { ReplicaId } from "../../src/paxos/terms/ballot.js";
import type { Message } from "../../src/paxos/terms/message.js";
import { CORE_SIZES } from "../../src/paxos/terms/sizes.js";
import { Cluster } from "../core/cluster.js";

const MAX_VOTES = 5;

/** Replica 3 has missed some values, and cannot fetch them while `isCopying`. */
class WithGap extends Cluster {
  isCopying = true;
  /** So many requests for values pass even so. */
  allowedRequests = 0;
  #written = 0;

  constructor(sizes = {}) {
    super({ replicas: 3, autoSync: true, alpha: 2, sizes: { ...CORE_SIZES, maxVotes: MAX_VOTES, ...sizes } });
    this.elect(1);
    this.run(T);
    this.crash(3);
    this.write(6);
    this.restart(3);
    this.run(6 * T);
  }

  override post(from: ReplicaId, to: ReplicaId, message: Message, isAfterSync: boolean): void {
    if (this.isCopying && from === 3 && message.kind === "learn") {
      if (this.allowedRequests === 0) return;
      this.allowedRequests -= 1;
    }
    super.post(from, to, message, isAfterSync);
  }

  /** Returns how many of these commands the leader has executed, each within T. */
  write(count: number): number {
    let executed = 0;
    for (let i = 0; i < count; i += 1) {
      const [leader] = this.leaders;
      const text = `c${++this.#written}`;
      this.propose(leader!, text);
      if (this.run(T, () => this.hasExecuted(leader!, text))) executed += 1;
    }
    return executed;
  }

  get votes(): number {
    return this.core(3).state.acceptor.votes.size;
  }
}

test("P9: a voter that is far behind gets no values until it is needed, or has caught up", () => {
  const cluster = new WithGap();
  assert.equal(cluster.write(3), 3);
  assert.equal(cluster.votes, 0);
  cluster.isCopying = false;
  cluster.run(20 * T);
  cluster.isCopying = true;
  cluster.write(1);
  cluster.run(T / 2);
  assert.ok(cluster.hasExecuted(3, "c10"), "it has learned the value from its own vote");
});

test("P9 reads: at its limit it declines, the leader keeps its ballot and answers reads, and writes resume", () => {
  const cluster = new WithGap();
  const { ballot } = cluster.core(1);
  cluster.crash(2);
  assert.equal(cluster.write(MAX_VOTES + 3), MAX_VOTES);
  cluster.run(100 * T);
  assert.equal(cluster.votes, MAX_VOTES);
  assert.equal(cluster.core(3).declinesVotes, true);
  assert.deepEqual(cluster.core(1).health(cluster.now).ailing.at(-1), { id: 3, ailment: "tooManyVotes" });
  assert.equal(cluster.core(1).ballot, ballot);
  cluster.read(1);
  assert.ok(cluster.run(T, () => cluster.core(1).state.reads.open.size === 0));
  cluster.isCopying = false;
  assert.ok(cluster.run(20 * T, () => !cluster.core(3).declinesVotes));
  assert.equal(cluster.write(1), 1);
  assert.equal(cluster.core(1).ballot, ballot);
});

test("R9 far voter: reads also go on if the other follower dies just after it has forwarded a command", () => {
  const cluster = new WithGap({ maxVotes: 0 });
  cluster.propose(2, "y");
  cluster.pass(2, 1, "forward");
  cluster.crash(2);
  cluster.run(10 * T);
  assert.equal(cluster.hasExecuted(1, "y"), false);
  cluster.read(1);
  assert.ok(cluster.run(T, () => cluster.core(1).state.reads.open.size === 0));
});

test("P9: the leader also keeps its ballot if the voter that declines has a slow disk, or the other returns", () => {
  const cluster = new WithGap();
  const { ballot } = cluster.core(1);
  cluster.crash(2);
  cluster.write(MAX_VOTES + 3);
  cluster.step(3, { kind: "health", health: { ailment: "slowDisk", hasBacklog: false } });
  cluster.run(100 * T);
  cluster.restart(2);
  cluster.run(10 * T);
  assert.equal(cluster.write(1), 1);
  assert.equal(cluster.core(1).ballot, ballot);
});

test("P9: a voter that declines holds up nobody while the others can vote, even if one of them ails", () => {
  const cluster = new WithGap();
  cluster.crash(2);
  cluster.write(MAX_VOTES + 3);
  cluster.restart(2);
  cluster.step(2, { kind: "health", health: { ailment: "slowDisk", hasBacklog: false } });
  cluster.run(10 * T);
  const { flows } = cluster.core(1).state;
  flows.to(2).isFarBehind = true;
  cluster.step(1, { kind: "tick" });
  assert.deepEqual([flows.needsAllVoters, flows.waitsForCatchUp], [true, false]);
});

test("P9: it also says that it declines if all its votes are near its gap", () => {
  const cluster = new WithGap({ maxVotes: 0 });
  assert.equal(cluster.votes, 0);
  assert.equal(cluster.core(3).declinesVotes, true);
});

test("P9: once its gap is filled, a restarted voter learns from all its votes", () => {
  const cluster = new WithGap({ maxVotes: 1200, catchUpEntries: 8 });
  cluster.crash(2);
  cluster.write(1200);
  cluster.crash(3);
  cluster.restart(3);
  cluster.run(4 * T);
  cluster.allowedRequests = 1;
  cluster.run(20 * T);
  assert.equal(cluster.votes, 0);
});

test("P9: commands whose callers give up leave the queue of a leader that waits for a copy", () => {
  const cluster = new WithGap();
  cluster.crash(2);
  cluster.write(MAX_VOTES + 4);
  const { proposer, forwarding } = cluster.core(1).state;
  assert.equal(proposer.isWaiting, true);
  for (const number of [...forwarding.pending.keys()]) cluster.step(1, { kind: "abandon", number });
  assert.deepEqual([proposer.isWaiting, proposer.waitingBytes], [false, 0]);
});

test("P9: at its limit it still votes for what a new leader recovers", () => {
  const cluster = new WithGap();
  cluster.crash(2);
  cluster.write(MAX_VOTES);
  cluster.crash(1);
  cluster.restart(2);
  assert.ok(cluster.run(20 * T, () => cluster.hasExecuted(2, `c${6 + MAX_VOTES}`)));
});

test("P9 gap: a voter without any room still votes at its gap, or nothing could ever be chosen", () => {
  const cluster = new Cluster({ replicas: 3, autoSync: true, sizes: { ...CORE_SIZES, maxVotes: 0 } });
  cluster.elect(1);
  cluster.propose(1, "a");
  assert.ok(cluster.run(T, () => cluster.hasExecuted(3, "a")));
});

test("R1 busy link: while earlier rounds are still on their way, a read gets its own after T/2", () => {
  const cluster = new WithGap();
  const { reads } = cluster.core(1).state;
  cluster.crash(2);
  cluster.post = () => {};
  for (let i = 0; i < 5; i += 1) cluster.read(1);
  assert.deepEqual([reads.rounds.length, reads.waiting.length], [4, 1]);
  assert.ok(cluster.run(0.7 * T, () => reads.rounds.length === 5));
});
