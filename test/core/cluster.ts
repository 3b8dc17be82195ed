// A world with time: runs for a number of virtual milliseconds, starts elections on demand, and answers what tests ask
// about the outcome.
import assert from "node:assert/strict";
import { ELECTION_MS } from "../../src/paxos/teaching/host.js";
import type { ReplicaId } from "../../src/paxos/terms/ballot.js";
import type { Message } from "../../src/paxos/terms/message.js";
import { commandsOf } from "../../src/paxos/terms/value.js";
import { type InFlight, World } from "./world.js";

const decoder = new TextDecoder();

export class Cluster extends World {
  /** Syncs and delivers until nothing is left, without any time passing. */
  settle(): void {
    for (let i = 0; i < 100_000; i += 1) {
      const next = this.flying[0];
      if (next !== undefined) {
        if (this.link(next.from, next.to) === "up") this.deliver(next);
        else this.drop(next);
        continue;
      }
      const unsynced = this.ids.find((id) => this.replica(id).isWriting);
      if (unsynced === undefined) return;
      this.sync(unsynced);
    }
    assert.fail("the cluster does not settle");
  }

  /** The next thing to happen in a timed run, and when. */
  #next(): { at: number; run: () => void } | null {
    let at = Number.POSITIVE_INFINITY;
    let run: (() => void) | null = null;
    for (const flying of this.flying) {
      if (flying.arrivesAt >= at) continue;
      at = flying.arrivesAt;
      run = () => (this.link(flying.from, flying.to) === "up" ? this.deliver(flying) : this.drop(flying));
    }
    for (const [id, replica] of this.replicas) {
      if (replica.core === null) continue;
      if (replica.core.deadline + replica.lag < at) {
        at = replica.core.deadline + replica.lag;
        run = () => this.step(id, { kind: "tick" });
      }
      const first = replica.waiting.find((outbox) => outbox.isUrgent);
      if (first === undefined) continue;
      const syncAt = replica.writtenAt.get(first)! + (this.options.syncMs ?? 1);
      if (syncAt < at) {
        at = syncAt;
        run = () => this.sync(id);
      }
    }
    for (const [id, offer] of this.offers) {
      if (offer.at >= at) continue;
      at = offer.at;
      run = () => this.install(id);
    }
    return run === null ? null : { at, run };
  }

  /** Runs for `ms` of virtual time, or until `until` is true. Returns whether it was. */
  run(ms: number, until: () => boolean = () => false): boolean {
    const end = this.now + ms;
    let still = 0;
    while (!until()) {
      const next = this.#next();
      if (next === null || next.at > end) {
        this.now = end;
        return until();
      }
      still = next.at > this.now ? 0 : still + 1;
      assert(still < 10_000, `time stands still at ${this.now}`);
      this.now = Math.max(this.now, next.at);
      next.run();
    }
    return true;
  }

  /**
   * Makes `id` the leader. Before each attempt `ms` pass, but only for `id`, so that no other replica becomes a
   * candidate.
   */
  elect(id: ReplicaId, ms = 2 * ELECTION_MS): void {
    for (let attempt = 0; attempt < 20; attempt += 1) {
      this.settle();
      if (this.core(id).isLeading) return;
      this.now += ms;
      this.step(id, { kind: "tick" });
    }
    assert.fail(`replica ${id} cannot be made leader`);
  }

  /** Makes `id` the leader with the promises of `voters` only; no other messages are delivered. */
  electBy(id: ReplicaId, ...voters: readonly ReplicaId[]): void {
    for (let attempt = 0; attempt < 20 && !this.core(id).isLeading; attempt += 1) {
      this.now += ELECTION_MS;
      this.step(id, { kind: "tick" });
      for (const kind of ["canvass", "prepare"] as const) {
        for (const voter of voters) {
          this.sync(id);
          if (this.find(id, voter, kind).length > 0) this.pass(id, voter, kind);
          this.sync(voter);
          const answer = kind === "canvass" ? "canvassReply" : "promise";
          if (this.find(voter, id, answer).length > 0) this.pass(voter, id, answer);
        }
      }
    }
    assert.ok(this.core(id).isLeading, `replica ${id} cannot be made leader`);
  }

  /** Connects only the replicas `ids` to each other, and silently cuts all other links. */
  island(...ids: readonly ReplicaId[]): void {
    for (const a of this.ids) {
      for (const b of this.ids) {
        if (a < b) this.setLink(a, b, ids.includes(a) && ids.includes(b) ? "up" : "silent");
      }
    }
  }

  /** Takes messages out of the network; `deliver(flying, true)` delivers them later. */
  hold(from: ReplicaId, to: ReplicaId, kind?: Message["kind"]): InFlight[] {
    const held = this.find(from, to, kind);
    assert(held.length > 0, `${from} has sent ${kind ?? "something"} to ${to}`);
    for (const flying of held) this.drop(flying);
    return held;
  }

  /** Delivers all messages of one kind between two replicas, in order, once. There must be at least one. */
  pass(from: ReplicaId, to: ReplicaId, kind?: Message["kind"]): void {
    for (const flying of this.hold(from, to, kind)) this.deliver(flying, true);
  }

  /** Whether `id` has executed the command `text`. */
  hasExecuted(id: ReplicaId, text: string): boolean {
    const { executed, texts } = this.replica(id);
    for (; texts.upTo < executed.length; texts.upTo += 1) {
      for (const { payload } of commandsOf(executed[texts.upTo]!.value))
        texts.known.add(decoder.decode(payload));
    }
    return texts.known.has(text);
  }

  /** The commands that `id` has executed, in order, as text. */
  executedAt(id: ReplicaId): string[] {
    return this.replica(id).executed.flatMap(({ value }) =>
      commandsOf(value).map((command) => decoder.decode(command.payload)),
    );
  }
}
