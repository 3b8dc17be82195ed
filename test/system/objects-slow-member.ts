// A node for `objects-slow.test.ts`.

import { createNode } from "../../src/objects/index.js";
import { answerParent, ownPlace } from "../support/member-processes.js";
import type { worker } from "./objects-worker.js";

const shards = process.argv[5] === "threads" ? { shards: 2, threads: 1 } : {};
const objects = new URL("./objects-worker.js", import.meta.url);
const node = createNode<{ worker: typeof worker }>({ ...ownPlace(), ...shards, objects }).on(
  "fault",
  () => {},
);
await node.ready();
const { commands, queries, inspect } = node.objects.worker.get("a");
const codeOf = (error: { code: string; cause?: { code?: string } }) => error.cause?.code ?? error.code;

const requests = {
  status: () => node.status(),
  work: (ms: number) => commands.work(ms).catch(codeOf),
  crowd: (ms: number) =>
    Promise.allSettled(
      Array.from({ length: 50 }, (_, i) => (i === 25 ? commands.work(ms) : commands.tick())),
    ).then(() => null),
  later: (ms: number) => commands.later(ms),
  tick: () => commands.tick().catch(codeOf),
  done: () => queries.done().catch(codeOf),
  alarms: () => inspect().then(({ alarms }) => alarms.map(({ error }) => error), codeOf),
};
export type Requests = typeof requests;
answerParent(requests);
