// A member of the benchmark, which makes its own load. Its last argument is its `Setup`, as JSON.
import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { createReplica, jsonMachine } from "../../src/index.js";
import type * as Objects from "../../src/objects/index.js";
import { answerParent, ownPlace } from "../../test/support/member-processes.js";
import { add, type counter, rung } from "./counter.js";

export interface Work {
  readonly done: number;
  readonly cpuMicros: number;
}

export interface Setup {
  readonly ids: readonly number[];
  /** One `jsonMachine` counter, in place of objects. */
  readonly isCounter?: boolean;
  readonly shards?: number;
  readonly threads?: number;
  /** The URL of `synod/objects` of another release. */
  readonly library?: string;
}

const { ids, isCounter, library, ...options } = JSON.parse(process.argv[5]!) as Setup;
const { createNode }: typeof Objects = await import(library ?? "../../src/objects/index.js");
const objects = new URL("./counter.js", import.meta.url);
const node = isCounter
  ? null
  : createNode<{ counter: typeof counter }>({ ...ownPlace(ids), ...options, objects });
const machine = jsonMachine({ initial: { total: 0 }, commands: { add }, queries: {} });
const replica = node === null ? createReplica({ ...ownPlace(), machine }) : null;
const member = node ?? replica!;
void member.crashed.then((error) => Promise.reject(error));
await member.ready();

const objectAt = (key: number) => node!.objects.counter.get(String(key));
const addToAny = (keys: number): Promise<number> =>
  (replica ?? objectAt(Math.floor(Math.random() * keys))).commands.add(1);

async function measured(
  inFlight: number,
  isOver: (started: number) => boolean,
  call: (index: number) => Promise<unknown>,
): Promise<Work> {
  const before = process.cpuUsage();
  let done = 0;
  const caller = async (): Promise<void> => {
    while (!isOver(done)) await call(done++);
  };
  await Promise.all(Array.from({ length: inFlight }, caller));
  const { user, system } = process.cpuUsage(before);
  return { done, cpuMicros: user + system };
}

const requests = {
  status: (): Objects.NodeStatus => member.status(),
  memory: () => process.memoryUsage.rss(),
  load(ms: number, inFlight: number, keys: number, command: "add" | "rank" = "add"): Promise<Work> {
    let isOver = false;
    setTimeout(() => (isOver = true), ms);
    return measured(
      inFlight,
      () => isOver,
      command === "add" ? () => addToAny(keys) : (i) => objectAt(-1 - (i % keys)).commands.rank(i),
    );
  },
  /** Sends commands at a fixed rate, without waiting for answers. Linux counts the bytes written. */
  async paced(
    ms: number,
    perSecond: number,
    keys: number,
  ): Promise<Work & Record<"diskBytes" | "sentBytes", number>> {
    const written = (): number =>
      Number(/^write_bytes: (\d+)/m.exec(readFileSync("/proc/self/io", "utf8"))![1]);
    const sent = (): number => member.measurements().peers.reduce((sum, peer) => sum + peer.sentBytes, 0);
    const begun = performance.now();
    const writtenBefore = written();
    const sentBefore = sent();
    const calls: Promise<number>[] = [];
    const work = await measured(
      1,
      (started) => started >= (ms * perSecond) / 1000,
      async (i) => {
        const early = begun + (1000 * i) / perSecond - performance.now();
        if (early > 0) await sleep(early);
        calls.push(addToAny(keys));
      },
    );
    await Promise.all(calls);
    return { ...work, diskBytes: written() - writtenBefore, sentBytes: sent() - sentBefore };
  },
  idle: (ms: number) =>
    measured(
      1,
      (started) => started > 0,
      () => sleep(ms),
    ),
  fill: (from: number, to: number) =>
    measured(
      500,
      (started) => from + started >= to,
      (i) => objectAt(from + i).commands.fill(),
    ),
  remind: (count: number, at: number) =>
    measured(
      500,
      (started) => started >= count,
      (i) => objectAt(i).commands.remind(at),
    ),
  skip(ms: number): void {
    const { now } = Date;
    Date.now = () => now() + ms;
  },
  /** Of objects that get no commands. */
  async watch(count: number): Promise<void> {
    await measured(
      500,
      (started) => started >= count,
      async (i) => {
        const answers = objectAt(-1 - i).watch("total");
        await answers.next();
        void answers.next();
      },
    );
  },
  /** The sorted times of one client's commands, for `ms`, and until that many alarms have run. */
  async latencies(ms: number, alarms: number): Promise<number[]> {
    const times: number[] = [];
    for (const end = performance.now() + ms; performance.now() < end || rung < alarms;) {
      const before = performance.now();
      await addToAny(10_000);
      times.push(performance.now() - before);
    }
    return times.sort((a, b) => a - b);
  },
};
export type Requests = typeof requests;
answerParent(requests);
