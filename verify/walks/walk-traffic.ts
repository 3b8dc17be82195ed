// What happens to messages in a random walk: they are delivered, lost, duplicated, very late, or several arrive in one
// turn. Sometimes a few replicas communicate in good order for a while. Lost messages may still arrive later.
import type { Random } from "../../src/base/random.js";
import type { ReplicaId } from "../../src/paxos/terms/ballot.js";
import type { Event } from "../../src/paxos/terms/event.js";
import type { Cluster } from "../../test/core/cluster.js";
import type { InFlight } from "../../test/core/world.js";
import { describeMessage } from "../sim/observer/describe-message.js";

const MOST_FLYING = 80;
const MOST_LATE = 60;
/** Losing only these can hide something: that a leader was deposed, or that a value is chosen. */
const KINDS = ["accept", "accepted", "reject", "heartbeat", "learned", "prepare", "canvass"] as const;
const RARE = 0.12;
/** These tell a leader that it no longer leads. */
const DEPOSING: ReadonlySet<string> = new Set(["prepare", "accept", "heartbeat", "reject"]);
/** Most messages are of these kinds, so only a few of them are kept to arrive late. */
const FREQUENT: ReadonlySet<string> = new Set(["heartbeat", "heartbeatAck"]);

/** Takes a line for the trace. The function is called only if there is a trace. */
export type Log = (line: () => string) => void;

export class Traffic {
  readonly cluster: Cluster;
  readonly random: Random;
  readonly log: Log;
  /** Some walks lose or duplicate many messages, some none. */
  readonly loss: number;
  readonly doubling: number;
  /** Kinds of messages that are mostly lost in this walk, and directions that are currently blocked. */
  readonly rare: ReadonlySet<string>;
  readonly mute: Set<string>;
  /** Replicas that live in the past: they hear nothing of other leaders, and their clocks hardly move. */
  readonly dreaming: Set<ReplicaId>;
  /** Lost messages that may still arrive late. */
  readonly late: InFlight[];

  constructor(cluster: Cluster, random: Random, log: Log) {
    this.cluster = cluster;
    this.random = random;
    this.log = log;
    this.loss = random.below(3) * 0.15;
    this.doubling = random.below(3) * 0.15;
    this.rare = new Set(KINDS.filter(() => random.next() < RARE));
    this.mute = new Set();
    this.dreaming = new Set();
    this.late = [];
  }

  heal(): void {
    this.mute.clear();
    this.dreaming.clear();
    this.cluster.heal();
  }

  /** Decides what happens to one message. False: there is none. */
  move(): boolean {
    const { cluster, random } = this;
    while (cluster.flying.length > MOST_FLYING) this.#lose(cluster.flying[0]!);
    if (cluster.flying.length === 0) return false;
    // Usually the oldest one, so that exchanges complete; otherwise any, which creates disorder.
    const flying = cluster.flying[random.next() < 0.6 ? 0 : random.below(cluster.flying.length)]!;
    const dice = random.next();
    if (dice < this.loss || this.#isKeptFrom(flying)) {
      this.log(() => `lose ${textOf(flying)}`);
      this.#lose(flying);
      return true;
    }
    const keep = dice < this.loss + this.doubling;
    this.log(() => `${keep ? "deliver and keep" : "deliver"} ${textOf(flying)}`);
    cluster.deliver(flying, keep);
    return true;
  }

  /**
   * Whether the message is blocked by more than random loss. Some always get through, because they cause the surprises.
   */
  #isKeptFrom(flying: InFlight): boolean {
    const { from, to, message } = flying;
    const { random } = this;
    if (this.cluster.link(from, to) !== "up" && random.next() < 0.8) return true;
    const isHidden = this.rare.has(message.kind) || this.mute.has(`${from} ${to}`);
    if (isHidden && random.next() < 0.8) return true;
    return this.#isUnheard(flying) && random.next() < 0.95;
  }

  #isUnheard({ to, message }: InFlight): boolean {
    return this.dreaming.has(to) && DEPOSING.has(message.kind);
  }

  #lose(flying: InFlight): void {
    this.cluster.drop(flying);
    if (FREQUENT.has(flying.message.kind) && this.random.next() < 0.8) return;
    if (this.late.length < MOST_LATE) this.late.push(flying);
    else this.late[this.random.below(MOST_LATE)] = flying;
  }

  /** Delivers a lost message after all: half of the time to a leader, and with every kind equally likely. */
  comeLate(): void {
    const { cluster, random } = this;
    const { leaders } = cluster;
    const toLeaders = this.late.filter(({ to }) => leaders.includes(to));
    const late = toLeaders.length > 0 && random.next() < 0.5 ? toLeaders : this.late;
    if (late.length === 0) return;
    const kinds = [...new Set(late.map(({ message }) => message.kind))];
    const kind = kinds[random.below(kinds.length)]!;
    const alike = late.filter(({ message }) => message.kind === kind);
    const flying = alike[random.below(alike.length)]!;
    this.log(() => `late: ${textOf(flying)}`);
    cluster.deliver(flying, true);
  }

  /**
   * For a while, messages among `members` arrive in order and their disks are fast, so that exchanges complete.
   * `without`: kinds of messages that are lost.
   */
  huddle(members: readonly ReplicaId[], without: ReadonlySet<string>): void {
    const { cluster } = this;
    this.log(() => `huddle of ${members.join(", ")} without ${[...without].join(", ")}`);
    for (let i = 5 + this.random.below(30); i > 0; i -= 1) {
      const id = members.find((at) => cluster.replica(at).isWriting);
      if (id !== undefined) {
        this.log(() => `sync ${id}`);
        cluster.sync(id);
        continue;
      }
      const flying = cluster.flying.find((each) => {
        if (!members.includes(each.from) || !members.includes(each.to)) return false;
        return !without.has(each.message.kind) && !this.#isUnheard(each);
      });
      if (flying === undefined) return;
      const isUp = cluster.link(flying.from, flying.to) === "up";
      this.log(() => `${isUp ? "deliver" : "lose"} ${textOf(flying)}`);
      if (isUp) cluster.deliver(flying);
      else this.#lose(flying);
    }
  }

  /** A random selection of the kinds whose loss can hide something. */
  someKinds(): ReadonlySet<string> {
    return new Set(KINDS.filter(() => this.random.next() < 0.25));
  }

  /** Delivers several messages in one turn. */
  burst(id: ReplicaId): void {
    const { cluster } = this;
    const batch = cluster.flying.filter((flying) => flying.to === id).slice(0, 4);
    if (batch.length === 0) return;
    const events: Event[] = batch.map(({ from, message }) => ({ kind: "message", from, message }));
    for (const flying of batch) cluster.drop(flying);
    this.log(() => `one turn at ${id}: ${batch.map(textOf).join("; ")}`);
    cluster.replica(id).turn(...events);
  }
}

function textOf({ from, to, message }: InFlight): string {
  return `${from}>${to} ${describeMessage(message)}`;
}
