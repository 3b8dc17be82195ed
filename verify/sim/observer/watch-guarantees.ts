// What a client may rely on when it watches keys (24), checked against what has really happened. A watch is ordered,
// unique (no event arrives twice), reliable (none is missing), atomic (a revision arrives whole), resumable (on any
// replica, after the last event) and bookmarkable (after a progress report, nothing older arrives). Source: etcd's "KV
// API guarantees".
import { latin1OfBytes } from "../../../src/base/latin1.js";
import type { Interest } from "../../../src/server/kv/watch/watch.js";
import { type Event, Event_EventType as EventType } from "../../../src/transport/proto/gen/kv.js";
import { InvariantBroken } from "./ghost.js";
import { contains, type KeyChange, type KeyHistory } from "./key-history.js";

export class WatchGuarantees {
  readonly #history: KeyHistory;
  readonly #name: string;
  readonly #interest: Interest;
  /** The client has been told about everything up to this revision. */
  seenUpTo: number;
  /** It has asked another member to go on from there, and got nothing yet. */
  #isResumed = false;

  /** `name` is for the evidence. The watch begins after revision `seenUpTo`, which may be in the future. */
  constructor(history: KeyHistory, name: string, interest: Interest, seenUpTo: number) {
    this.#history = history;
    this.#name = name;
    this.#interest = interest;
    this.seenUpTo = seenUpTo;
  }

  get isUpToDate(): boolean {
    return this.#expected(this.#history.revision).length === 0;
  }

  resumes(): void {
    this.#isResumed = true;
  }

  /** With these events, the client is told about everything up to `upTo`. */
  onEvents(events: readonly Event[], upTo: number): void {
    const expected = this.#expected(upTo, events);
    const told = events.map(describeEvent);
    const length = Math.max(told.length, expected.length);
    for (let i = 0; i < length; i += 1) {
      const change = expected[i];
      if (change !== undefined && told[i] === describeChange(change)) {
        this.#checkBefore(events[i]!, change);
        continue;
      }
      const wanted = change === undefined ? "nothing" : describeChange(change);
      this.#fail(this.#broken(events, expected, i), `gets ${told[i] ?? "nothing"} instead of ${wanted}`);
    }
    this.#advance(upTo);
  }

  /** The client is told that it has seen everything up to this revision. */
  onProgress(revision: number): void {
    const [missing] = this.#expected(revision);
    if (missing !== undefined)
      this.#fail("watchBookmarkable", `progress ${revision} without ${describeChange(missing)}`);
    if (revision < this.seenUpTo) this.#fail("watchBookmarkable", `progress ${revision} goes back`);
    this.#advance(revision);
  }

  /** The watch ends, because revisions below `revision` are compacted. */
  onCompacted(revision: number): void {
    if (revision <= this.seenUpTo + 1) this.#fail("watchReliable", `ends at compaction ${revision}`);
    if (revision > this.#history.compactRevision)
      this.#fail("watchReliable", `ends at compaction ${revision}, which never was`);
  }

  #advance(upTo: number): void {
    if (upTo > this.#history.revision) this.#fail("watchBookmarkable", `${upTo} is in the future`);
    this.seenUpTo = upTo;
    this.#isResumed = false;
  }

  #expected(upTo: number, told: readonly Event[] = []): KeyChange[] {
    const { bounds, hidesPuts, hidesDeletes } = this.#interest;
    const changes = this.#history.between(this.seenUpTo, upTo);
    return changes.filter((change, i) => {
      if (!contains(bounds, change.key) || (change.value === null ? hidesDeletes : hidesPuts)) return false;
      return !this.#mayBeCompacted(changes, i) || isAmong(told, change);
    });
  }

  /**
   * A watch may begin at the compacted revision, or be slow enough to get there. What is left of that lacks a change
   * that the same transaction has overwritten.
   */
  #mayBeCompacted(changes: readonly KeyChange[], at: number): boolean {
    const { key, revision } = changes[at]!;
    if (revision > this.#history.compactRevision) return false;
    for (let i = at + 1; changes[i]?.revision === revision; i += 1) if (changes[i]!.key === key) return true;
    return false;
  }

  /** The guarantee that does not hold if event `i` is the first wrong one. */
  #broken(events: readonly Event[], expected: readonly KeyChange[], i: number): string {
    const revision = events[i]?.kv?.modRevision ?? Number.POSITIVE_INFINITY;
    const isRepeated = events.slice(0, i).some((event) => describeEvent(event) === describeEvent(events[i]));
    if (revision <= this.seenUpTo || isRepeated) return "watchUnique";
    const missing = expected[i];
    if (missing === undefined) return "watchReliable";
    if (isAmong(events, missing)) return "watchOrdered";
    if (expected.some((one) => one.revision === missing.revision && isAmong(events, one)))
      return "watchAtomic";
    return this.#isResumed ? "watchResumable" : "watchReliable";
  }

  /** The key before the change is part of the event, unless it has been compacted. */
  #checkBefore({ prevKv }: Event, { revision, before }: KeyChange): void {
    if (!this.#interest.withPrevious) return;
    const told = prevKv === undefined ? null : latin1OfBytes(prevKv.value);
    if (told === (before?.value ?? null)) return;
    const isCompacted = revision - 1 < this.#history.compactRevision;
    if (told !== null || !isCompacted)
      this.#fail("watchReliable", `is told that revision ${revision} replaces ${told}, not ${before?.value}`);
  }

  #fail(guarantee: string, what: string): never {
    throw new InvariantBroken(`${guarantee}: ${this.#name}, after revision ${this.seenUpTo}, ${what}`);
  }
}

function isAmong(events: readonly Event[], change: KeyChange): boolean {
  const text = describeChange(change);
  return events.some((event) => describeEvent(event) === text);
}

function describeChange({ revision, key, value, createRevision, version }: KeyChange): string {
  if (value === null) return `${revision} delete ${key}`;
  return `${revision} put ${key}=${value} create ${createRevision} version ${version}`;
}

function describeEvent(event: Event | undefined): string {
  if (event?.kv === undefined) return "nothing";
  const { key, value, modRevision, createRevision, version } = event.kv;
  if (event.type === EventType.DELETE) return `${modRevision} delete ${latin1OfBytes(key)}`;
  const put = `${modRevision} put ${latin1OfBytes(key)}=${latin1OfBytes(value)}`;
  return `${put} create ${createRevision} version ${version}`;
}
