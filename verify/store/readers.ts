// Reads a store in every way that takes several steps, and compares the answers with the history of its keys.
import assert from "node:assert/strict";
import { concatBytes } from "../../src/base/bytes.js";
import { ListInterrupted, RangeList } from "../../src/server/kv/reads/range-list.js";
import { bytes, range, text, txnRequest } from "../../src/server/kv/requests/requests-for-tests.js";
import { boundsOf } from "../../src/server/kv/state/bounds.js";
import type { KvAnswer, KvQuery } from "../../src/server/kv/state/commands.js";
import type { Watcher } from "../../src/server/kv/watch/watch.js";
import {
  type RangeRequest,
  RangeResponse,
  RangeStreamResponse,
  WatchResponse,
} from "../../src/transport/proto/gen/rpc.js";
import { contains, type KeyChange } from "../sim/observer/key-history.js";
import { WatchGuarantees } from "../sim/observer/watch-guarantees.js";
import type { Life } from "./life.js";
import type { Scene } from "./scene.js";

export class Readers {
  readonly #scene: Scene;
  readonly #life: Life;
  readonly #dawdle: (() => Promise<unknown>) | undefined;

  constructor(scene: Scene, life: Life, dawdle?: () => Promise<unknown>) {
    this.#dawdle = dawdle;
    this.#scene = scene;
    this.#life = life;
  }

  /** Often the oldest revision that can be read, which depends most on what a compaction keeps. */
  #revision(): number {
    const { random } = this.#scene;
    const { machine, compactRevision } = this.#life;
    const oldest = Math.min(Math.max(1, compactRevision), machine.revision);
    return this.#scene.oneIn(3) ? oldest : oldest + random.below(machine.revision - oldest + 1);
  }

  #request(): RangeRequest {
    const scene = this.#scene;
    return range(scene.oneIn(2) ? "k" : scene.commands.key(scene.random), {
      rangeEnd: scene.oneIn(4) ? scene.commands.key(scene.random) : "\0",
      revision: scene.oneIn(3) ? 0 : this.#revision(),
      limit: scene.oneIn(4) ? 1 + scene.random.below(10) : 0,
      keysOnly: scene.oneIn(4),
      countOnly: scene.oneIn(8),
    });
  }

  async range(request = this.#request()): Promise<void> {
    const queries: KvQuery[] = [
      { kind: "range", request },
      { kind: "encodedRange", request },
      { kind: "txn", request: txnRequest([], [{ requestRange: request }]) },
    ];
    const answer = await this.#life.machine.query(queries[this.#scene.random.below(queries.length)]!);
    if (this.#isRefused(request, answer)) return;
    let response: RangeResponse | undefined;
    if (answer.kind === "range") response = answer.response;
    if (answer.kind === "encodedRange") response = RangeResponse.decode(concatBytes(answer.parts));
    if (answer.kind === "txn") response = answer.response.responses[0]?.responseRange;
    this.#check(request, answer.revision, response!);
  }

  /** Takes its time with each piece. */
  async list(): Promise<void> {
    const life = this.#life;
    const { installs } = life;
    const request = this.#request();
    const isStream = this.#scene.oneIn(2);
    const list = new RangeList(request, isStream);
    const pieces: Uint8Array[] = [];
    try {
      do {
        const answer = await life.machine.query({ kind: "list", list });
        if (!list.hasBegun && this.#isRefused(request, answer)) return;
        assert.ok(answer.kind === "list");
        for (let pauses = this.#scene.random.below(20); pauses > 0; pauses -= 1) await this.#scene.pause();
        await this.#dawdle?.();
        pieces.push(answer.piece.slice());
        if (list.holdsUpCompaction) this.#scene.reached.add("a list outlasts a compaction");
      } while (!list.isDone && !life.isClosed);
      if (!list.isDone) return;
      list.recycle();
    } catch (error) {
      if (!(error instanceof ListInterrupted) || life.installs === installs) throw error;
      this.#scene.reached.add("a list is interrupted by an install");
      return;
    } finally {
      list.close();
    }
    const decode = (piece: Uint8Array) =>
      isStream ? RangeStreamResponse.decode(piece).rangeResponse : RangeResponse.decode(piece);
    const kvs = pieces.flatMap((piece) => decode(piece)?.kvs ?? []);
    this.#check(request, list.storeRevision, { kvs, count: list.count, more: list.more });
  }

  #isRefused({ revision }: RangeRequest, answer: KvAnswer): boolean {
    if (answer.kind !== "refused") return false;
    const isRight = answer.refusal === "compacted" && revision < this.#life.compactRevision;
    assert.ok(isRight, `revision ${revision} is refused as ${answer.refusal}`);
    return true;
  }

  #check(request: RangeRequest, newest: number, { kvs, count, more }: Omit<RangeResponse, "header">): void {
    const revision = request.revision || newest;
    const bounds = boundsOf(request.key, request.rangeEnd);
    const last = new Map<string, KeyChange>();
    for (const change of this.#scene.commands.history.between(0, revision)) last.set(change.key, change);
    const live = [...last.values()].filter(({ key, value }) => value !== null && contains(bounds, key));
    live.sort((a, b) => (a.key < b.key ? -1 : 1));
    const wanted = request.countOnly ? [] : live.slice(0, request.limit || live.length);
    const expected = wanted.map(({ key, revision, createRevision, version, lease, value }) =>
      [key, revision, createRevision, version, lease, request.keysOnly ? "" : value].join(),
    );
    const found = kvs.map(({ key, modRevision, createRevision, version, lease, value }) =>
      [text(key), modRevision, createRevision, version, lease, text(value)].join(),
    );
    assert.equal(count, live.length, `revision ${revision} has ${count} keys instead of ${live.length}`);
    assert.deepEqual(
      found,
      expected,
      `revision ${revision} has ${found.join(" ")} instead of ${expected.join(" ")}`,
    );
    assert.equal(
      more,
      !request.countOnly && wanted.length < live.length,
      `more keys at revision ${revision}`,
    );
  }

  /** To be called between two commands. Asks about the whole state, which is that of the moment of the call. */
  async whole(query = this.#wholeQuery()): Promise<void> {
    const life = this.#life;
    const { installs, compactRevision } = life;
    const [found, expected] = await Promise.all([life.machine.query(query), life.twin.query(query)]);
    // It may have begun again, with the new state.
    if (life.installs !== installs) return;
    if (query.kind === "hash" && life.compactRevision > compactRevision)
      this.#scene.reached.add("a hash outlasts a compaction");
    assert.deepEqual(
      found,
      expected,
      `the ${query.kind} at revision ${expected.revision} is not that of the model`,
    );
  }

  #wholeQuery(): KvQuery {
    const { random } = this.#scene;
    const queries: KvQuery[] = [
      { kind: "hash" },
      { kind: "liveBytes" },
      { kind: "historyHash", upTo: this.#revision() },
      { kind: "lease", id: BigInt(1 + random.below(5)), keys: true },
    ];
    return queries[random.below(queries.length)]!;
  }

  /** A whole scrub, the hash, and the oldest and newest keys. Nothing may be executed meanwhile. */
  async everything(): Promise<void> {
    const { machine, twin, compactRevision } = this.#life;
    while (!machine.scrub(() => false).isEnd) await this.#scene.pause();
    assert.equal(machine.digest(), twin.digest(), "the digest is not that of the model");
    await this.whole({ kind: "hash" });
    for (const revision of [compactRevision, 0]) await this.range(range("k", { rangeEnd: "\0", revision }));
  }

  /** Watches for a while, now and then without taking events, and then until it has caught up. */
  async watch(): Promise<void> {
    const scene = this.#scene;
    const life = this.#life;
    const { watches } = life.machine;
    const { key, rangeEnd } = this.#request();
    const interest = {
      bounds: boundsOf(key, scene.oneIn(4) ? bytes("") : rangeEnd),
      hidesPuts: scene.oneIn(8),
      hidesDeletes: scene.oneIn(8),
      withPrevious: scene.oneIn(2),
    };
    // What is left of the compacted revision itself may lack a change that the same transaction has overwritten.
    const start = this.#revision() + 1;
    const guarantees = new WatchGuarantees(scene.commands.history, "a watch", interest, start - 1);
    const client = { isBusy: false, hasRefused: false };
    const watcher: Watcher = {
      take: (batch, upTo) => {
        client.hasRefused = client.isBusy;
        if (!client.isBusy) guarantees.onEvents(WatchResponse.decode(concatBytes(batch.parts)).events, upTo);
        return !client.isBusy;
      },
      compacted: (revision) => {
        scene.reached.add("a watch ends at a compaction");
        guarantees.onCompacted(revision);
      },
      failed: () => scene.fail("a watch", watches.failure),
    };
    const watch = watches.open(interest, start, watcher);
    for (
      let rounds = scene.random.below(30);
      watch.isOpen && !life.isClosed && scene.failure === null;
      rounds -= 1
    ) {
      client.isBusy = rounds > 0 && scene.oneIn(3);
      if (client.hasRefused && !client.isBusy) {
        scene.reached.add("a slow watch goes on");
        client.hasRefused = false;
        watches.resume(watch);
      }
      for (let pauses = 10; pauses > 0; pauses -= 1) await scene.pause();
      const progress = watch.isOpen && !life.isClosed ? watches.progressOf([watch]) : null;
      if (progress !== null) guarantees.onProgress(progress);
      if (progress !== null && rounds <= 0) break;
    }
    watches.close(watch);
  }
}
