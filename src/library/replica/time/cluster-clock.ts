// The time of day that a replica gives to commands, queries and alarms (T1). A state's time never goes back, so one
// clock that is ahead would move it for good. So each replica asks the voters for their time, and goes by the median if
// its own clock is far from that. Rule: after a start, and after a jump of the own clock, no command gets a time until
// another clock has been compared.

import { every } from "../../../base/wait.js";
import type { ReplicaId } from "../../../paxos/terms/ballot.js";
import { fault, replicaOf, say, type Words } from "../../faults/sentence.js";
import { isBusy } from "../calls/errors.js";
import { type Questions, Topic } from "../calls/questions.js";
import type { Clock } from "../ports.js";
import { spanText } from "./span-text.js";

/** Clocks that are closer than this agree. */
const TOLERANCE_MS = 2000;
/** The time of day has jumped if it has moved this far against the monotonic clock. */
const JUMP_MS = 500;
const COMPARE_MS = 10_000;
/** A replica that has just started ignores questions for a moment. */
const RETRY_MS = 100;
/** How long a comparison waits for the answers of all connected voters. */
const PATIENCE_MS = 1000;
const NO_QUESTION = new Uint8Array(0);

export interface ClusterClockPorts {
  readonly self: ReplicaId;
  readonly clock: Clock;
  readonly questions: Pick<Questions, "askMember" | "answerWith">;
  /** The voters other than this replica. */
  others(): readonly ReplicaId[];
  isLinked(peer: ReplicaId): boolean;
  /** The time of the last command; 0 if it is unknown. */
  stateTime(): number;
  /** Called after every comparison. */
  onCompared(): void;
  onBroken(error: Error): void;
}

/** How far a time of day is ahead of the monotonic clock here. */
type Offset = number;

/** The other replica has read its clock at some moment between the question and the answer. */
interface Reading {
  readonly least: Offset;
  readonly most: Offset;
  /** That of the own time of day, when the question was asked. */
  readonly own: Offset;
}

interface KnownClock {
  readonly replica: ReplicaId;
  /** How far it is ahead of the own time of day. */
  readonly aheadMs: number;
  /** How much further ahead it may be, because its answer took time. */
  readonly marginMs: number;
}

/** A fault about clocks. `key` stays the same while the fault does, although its text has changing numbers. */
export interface ClockAlarm {
  readonly key: string;
  readonly text: Words;
}

export class ClusterClock {
  readonly #ports: ClusterClockPorts;
  #readings = new Map<ReplicaId, Reading>();
  #askedAllAt = 0;
  /** As of the last comparison. */
  #own: Offset = Number.NaN;
  #correctionMs = 0;
  #hasMajority = false;
  /** The latest time that the state has had since the last call of `now`. */
  private stateTime = 0;
  #isKnown = false;
  /** Null unless it has been started and not stopped. */
  #stopComparing: (() => void) | null = null;
  #retry: unknown = null;
  alarms: readonly ClockAlarm[] = [];

  constructor(ports: ClusterClockPorts) {
    this.#ports = ports;
    ports.questions.answerWith(Topic.clock, async () => encodeTime(ports.clock.wallNow()));
  }

  /** Without this, it only answers the others, and gives the own time of day. */
  start(): void {
    this.#stopComparing = every(this.#ports.clock, COMPARE_MS, () => this.askAll());
    this.askAll();
  }

  stop(): void {
    this.#stopComparing?.();
    this.#stopComparing = null;
    this.#ports.clock.cancel(this.#retry);
  }

  /** In milliseconds since 1970. Unless `isKnown`, this is only the best guess. */
  now(): number {
    const { clock, stateTime } = this.#ports;
    const wall = clock.wallNow();
    const wasReset = stateTime() < this.stateTime;
    this.stateTime = stateTime();
    if (wasReset) this.startOver();
    else if (hasJumped(wall - clock.now(), this.#own)) this.askAll();
    return wall + this.#correctionMs;
  }

  /** Without this, `now` would miss a time that has gone ahead and been reset between two of its calls. */
  onExecuted(): void {
    this.stateTime = Math.max(this.stateTime, this.#ports.stateTime());
  }

  /** What `now` adds to the own time of day. */
  get correctionMs(): number {
    return this.#correctionMs;
  }

  /** Like `now`, but only a majority overrules the own clock. For an expiry, the earlier time is not the safer one. */
  majorityNow(): number {
    const now = this.now();
    return this.#hasMajority ? now : now - this.#correctionMs;
  }

  /** The other clocks may just have been corrected, and an old reading would move the time ahead again. */
  startOver(): void {
    this.#readings = new Map();
    this.askAll();
  }

  /** As of the last call of `now`. */
  get isKnown(): boolean {
    return this.#isKnown;
  }

  /** Also call this when the links or the voters have changed. */
  askAll(): void {
    if (this.#stopComparing === null) return;
    this.#askedAllAt = this.#ports.clock.now();
    for (const peer of this.#askable) this.#ask(peer);
    this.#compare();
  }

  get #askable(): ReplicaId[] {
    const { others, isLinked } = this.#ports;
    return others().filter((peer) => isLinked(peer));
  }

  #ask(peer: ReplicaId): void {
    const { clock, questions, onBroken } = this.#ports;
    const askedAt = clock.now();
    const own = clock.wallNow() - askedAt;
    // An answer that arrives after `startOver` goes into the discarded map.
    const readings = this.#readings;
    const onAnswer = (answer: Uint8Array): void => {
      const time = decodeTime(answer);
      if (!Number.isFinite(time) || this.#stopComparing === null) return;
      readings.set(peer, { least: time - clock.now(), most: time - askedAt, own });
      this.#compare();
    };
    questions
      .askMember(peer, Topic.clock, NO_QUESTION, askedAt)
      .then(onAnswer)
      .catch((error: Error) => isBusy(error) || onBroken(error));
  }

  #compare(): void {
    const { self, clock } = this.#ports;
    const others = this.#ports.others();
    const own = clock.wallNow() - clock.now();
    if (hasJumped(own, this.#own)) this.#askedAllAt = clock.now();
    const theirs = others.flatMap((replica) => this.#clockOf(replica, own) ?? []);
    const ownClock = { replica: self, aheadMs: 0, marginMs: 0 };
    const clocks = [ownClock, ...theirs].sort((a, b) => a.aheadMs - b.aheadMs);
    // Of two in the middle, the earlier, because a time that is too late cannot be taken back.
    const median = clocks[Math.floor((clocks.length - 1) / 2)]!;
    this.#own = own;
    this.#correctionMs = agree(median.aheadMs, 0) ? 0 : Math.round(median.aheadMs);
    this.#hasMajority = 2 * clocks.filter((known) => mayAgree(known, median)).length > clocks.length;

    // If the own clock has jumped since a reading, the other one may have jumped too.
    const current = others.filter((peer) => !hasJumped(own, this.#readings.get(peer)?.own ?? Number.NaN));
    const isConfirmed = theirs.some(({ aheadMs }) => agree(aheadMs, 0));
    const awaited = this.#askable.filter((peer) => !current.includes(peer));
    // Two clocks that disagree need a third, whose replica may be about to connect.
    const isTied = !isConfirmed && current.length === 1 && others.length > 1;
    const isAwaiting = (awaited.length > 0 || isTied) && clock.now() < this.#askedAllAt + PATIENCE_MS;
    // A tie that has been decided for lack of a third clock stays so during the next round.
    const staysKnown = this.#isKnown && current.length > 0;
    this.#isKnown =
      staysKnown ||
      isConfirmed ||
      current.length >= 2 ||
      (!isAwaiting && (theirs.length > 0 || others.length === 0));
    if (isAwaiting || (awaited.length > 0 && !this.#isKnown)) this.#askAgain(awaited);
    if (!isAwaiting) this.#judge(clocks, median);
    this.#ports.onCompared();
  }

  /**
   * A reading gives a range of possible times. If that range comes close to this replica's clock, the nearest time in
   * it is used. Otherwise the earliest one is used, because a delayed question pushes the latest one into the future.
   */
  #clockOf(replica: ReplicaId, own: Offset): KnownClock | undefined {
    const reading = this.#readings.get(replica);
    if (reading === undefined) return undefined;
    const { least, most } = reading;
    const closest = Math.min(Math.max(own, least), most);
    if (agree(closest, own)) return { replica, aheadMs: closest - own, marginMs: 0 };
    return { replica, aheadMs: least - own, marginMs: most - least };
  }

  #askAgain(peers: readonly ReplicaId[]): void {
    const { clock } = this.#ports;
    clock.cancel(this.#retry);
    this.#retry = clock.at(clock.now() + RETRY_MS, () => {
      for (const peer of this.#askable) if (peers.includes(peer)) this.#ask(peer);
      this.#compare();
    });
  }

  #judge(clocks: readonly KnownClock[], median: KnownClock): void {
    const { self, isLinked } = this.#ports;
    const wrong = clocks.filter((known) => !mayAgree(known, median));
    const isOutvoted = 2 * wrong.length < clocks.length;
    const alarms: ClockAlarm[] = [];
    for (const { replica, aheadMs } of wrong) {
      // Its clock may be set right while it is down.
      if (replica !== self && !isLinked(replica)) {
        this.#readings.delete(replica);
        continue;
      }
      const ms = aheadMs - median.aheadMs;
      const how = `${spanText(ms)} ${ms > 0 ? "ahead of" : "behind"}`;
      const what = isOutvoted
        ? "the others, so the cluster ignores it: set it right"
        : say`that of ${replicaOf(median.replica)}, which the cluster goes by: set the wrong one right`;
      const text = fault("CLOCK", say`the clock of ${replicaOf(replica)} is ${how} ${what}`);
      alarms.push({ key: `${replica} ${isOutvoted}`, text });
    }
    this.alarms = alarms;
  }
}

function agree(aMs: number, bMs: number): boolean {
  return Math.abs(aMs - bMs) <= TOLERANCE_MS;
}

/** Whether two clocks could be within the tolerance of each other, allowing for how long their answers took. */
function mayAgree(a: KnownClock, b: KnownClock): boolean {
  const [earlier, later] = a.aheadMs <= b.aheadMs ? [a, b] : [b, a];
  return later.aheadMs - (earlier.aheadMs + earlier.marginMs) <= TOLERANCE_MS;
}

function hasJumped(offset: Offset, before: Offset): boolean {
  return !(Math.abs(offset - before) <= JUMP_MS);
}

function encodeTime(time: number): Uint8Array {
  const bytes = new Uint8Array(8);
  new DataView(bytes.buffer).setFloat64(0, time);
  return bytes;
}

/** NaN if the bytes are not a time. */
function decodeTime({ buffer, byteOffset, length }: Uint8Array): number {
  return length < 8 ? Number.NaN : new DataView(buffer, byteOffset, length).getFloat64(0);
}
