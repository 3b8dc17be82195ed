// Takes the steps of the comparison with a server, and notes what its watches are told. How events are spread over
// responses is up to the server, and so is the order between watches; this checks what every server promises: a watch
// gets whole revisions, in order, and none up to the revision of an earlier response.
import assert from "node:assert/strict";
import type { Client, ClientDuplexStream } from "@grpc/grpc-js";
import { Random } from "../../src/base/random.js";
import { WatchRequest, WatchResponse } from "../../src/transport/proto/gen/rpc.js";
import { type Plain, plain } from "../etcd-answers/answers.js";
import { ask } from "../etcd-answers/ask.js";
import { type Step, someStep, watchCorners } from "./steps.js";

/** What a step and the responses after it were; one line of answers.jsonl. */
export interface Told {
  readonly step: Plain;
  /** Responses without events. */
  readonly answers: readonly Plain[];
  readonly watches: readonly Plain[];
}

/** Resolves when the server has queued all events for its watches. */
export type Settled = () => Promise<unknown>;

/** What answers.jsonl was recorded with. */
export const RECORDED = { seed: 42, steps: 600 };

const LONG_TEXT = 100;
const FLUSH_REASON = "mvcc: watcher range is empty";

class Stream {
  readonly #call: ClientDuplexStream<WatchRequest, WatchResponse>;
  #received: WatchResponse[] = [];
  #expectedAnswers = 0;
  #wake = (): void => {};
  #failure: Error | null = null;
  /** By watch: the revision up to which it has everything, and whether the next response continues the last one. */
  readonly #watches = new Map<bigint, { upTo: number; isFragment: boolean }>();

  constructor(client: Client) {
    this.#call = client.makeBidiStreamRequest(
      "/etcdserverpb.Watch/Watch",
      (request: WatchRequest) => Buffer.from(WatchRequest.encode(request).finish()),
      (response) => WatchResponse.decode(response),
    );
    this.#call.on("data", (response: WatchResponse) => {
      this.#received.push(response);
      this.#wake();
    });
    this.#call.on("error", (error) => {
      this.#failure = error;
      this.#wake();
    });
  }

  send(request: Partial<WatchRequest>): void {
    if (request.createRequest !== undefined) this.#expectedAnswers += 1;
    this.#call.write(WatchRequest.fromPartial(request));
  }

  /** Every create request is answered in its order, so a refused one shows that the server has read all before it. */
  async flush(): Promise<void> {
    this.send({ createRequest: { key: Buffer.from("b"), rangeEnd: Buffer.from("a") } as never });
    while (this.#received.filter(({ created }) => created).length < this.#expectedAnswers) {
      if (this.#failure !== null) throw this.#failure;
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    const flushed = this.#received.findLastIndex(({ created }) => created);
    const [answer] = this.#received.splice(flushed, 1);
    assert.equal(answer!.cancelReason, FLUSH_REASON);
    this.#expectedAnswers -= 1;
  }

  /** Returns what has arrived since the last time. */
  take(): WatchResponse[] {
    const received = this.#received;
    this.#received = [];
    this.#expectedAnswers = 0;
    for (const response of received) this.#check(response);
    for (const [id, { isFragment }] of this.#watches) assert.ok(!isFragment, `watch ${id} lacks a fragment`);
    return received;
  }

  #check({ watchId, header, created, canceled, events, fragment }: WatchResponse): void {
    const { revision } = header!;
    if (created && canceled) return;
    if (created) this.#watches.set(watchId, { upTo: 0, isFragment: false });
    else if (canceled) this.#watches.delete(watchId);
    else if (events.length === 0) {
      // Progress of all watches.
      for (const watch of this.#watches.values()) watch.upTo = revision;
    } else {
      const watch = this.#watches.get(watchId);
      assert.ok(watch !== undefined, `events of watch ${watchId}, which is not open`);
      let last = watch.isFragment ? 0 : watch.upTo + 1;
      for (const { kv } of events) {
        assert.ok(kv!.modRevision >= last, `watch ${watchId} got revision ${kv!.modRevision} after ${last}`);
        last = kv!.modRevision;
      }
      assert.ok(revision >= last, `watch ${watchId} got revision ${last} in a response of ${revision}`);
      watch.upTo = revision;
      watch.isFragment = fragment;
    }
  }

  close(): void {
    this.#call.cancel();
  }
}

function short(value: unknown): Plain {
  const text = JSON.stringify(plain(value) ?? {}, (_, field) =>
    typeof field === "string" && field.length > LONG_TEXT ? `${field[0]} * ${field.length}` : field,
  );
  return JSON.parse(text) as Plain;
}

function summary(step: Step, responses: readonly WatchResponse[]): Told {
  const answers: Plain[] = [];
  const watches = new Map<bigint, { revision: number; events: unknown[] }>();
  const isOneChange = "commands" in step && step.commands.length === 1;
  const asksProgress = "request" in step && step.request.progressRequest !== undefined;
  for (const { header, events, fragment: _fragment, ...rest } of responses) {
    const { revision } = header!;
    if (events.length > 0) {
      const watch = watches.get(rest.watchId) ?? { revision: 0, events: [] };
      watches.set(rest.watchId, watch);
      // Several changes may arrive together, with the revision of the last one, or one by one.
      if (isOneChange) watch.revision = revision;
      watch.events.push(...events);
    } else if (rest.created || rest.canceled || asksProgress) answers.push(short({ revision, ...rest }));
  }
  return {
    step: short(step),
    answers,
    watches: [...watches]
      .sort(([a], [b]) => Number(a - b))
      .map(([watchId, watch]) => short({ watchId, ...watch })),
  };
}

/** The store must be empty. */
export async function talk(client: Client, seed: number, count: number, settled: Settled): Promise<Told[]> {
  const random = new Random(seed);
  const told: Told[] = [];
  let revision = 1;
  let stream = new Stream(client);
  for (let i = 0; i < watchCorners.length + count; i += 1) {
    const step = watchCorners[i] ?? someStep(random, revision);
    if ("restart" in step) {
      stream.close();
      stream = new Stream(client);
    } else if ("request" in step) stream.send(step.request);
    else {
      for (const command of step.commands) {
        const answer = await ask(client, command);
        revision = answer.revision ?? revision;
      }
    }
    await stream.flush();
    await settled();
    // etcd queues answers and events apart, so one answer can overtake events that are ready to be sent.
    await stream.flush();
    await stream.flush();
    told.push(summary(step, stream.take()));
  }
  stream.close();
  return told;
}

/** Throws an `AssertionError` for the first step after which the watches were told something else. */
export function assertSame(told: readonly Told[], expected: readonly Told[]): void {
  for (const [i, want] of expected.entries()) {
    const have = told[i];
    // etcd ignores a progress request while a watch waits for its first revision, or has been ended by a compaction
    // and not been canceled since. Synod answers once that is possible.
    const isIgnored = want.answers.length === 0 && JSON.stringify(want.step).includes("progressRequest");
    assert.deepEqual(isIgnored && have ? { ...have, answers: [] } : have, want, `step ${i + 1}`);
  }
  assert.equal(told.length, expected.length);
}
