// A node with shards and, usually, threads. Its options are its argument, and it takes orders as lines.
import { createInterface } from "node:readline";
import { createNode } from "../../src/objects/index.js";
import type * as program from "../../src/objects/shards/threads/module-for-tests.js";
import { until } from "../support/until.js";

const KEYS = [..."abcdefghijkl"];

const objects = new URL("../../src/objects/shards/threads/module-for-tests.js", import.meta.url);
const node = createNode<typeof program>({ objects, ...JSON.parse(process.argv[2]!) });
node.on("fault", ({ text }) => console.log(`fault: ${text}`));
await node.ready();
console.log("ready");

const counters = KEYS.map((key) => node.objects.counter.get(key));
const orders: Record<string, () => Promise<unknown>> = {
  add: () => Promise.all(counters.map(({ commands }) => commands.add(1))),
  count: () => Promise.all(counters.map(({ queries }) => queries.count())),
  /** Waits until the copies on this node have every `add`. */
  async catchUp() {
    for (const { queries } of counters) {
      const count = await queries.count();
      await until(async () => (await queries.count(undefined, { local: true })) === count);
    }
  },
  // To the watchdog, this looks like a breakpoint.
  pause: () => counters[0]!.queries.block(6500),
  close: () => node.close(),
  exit: () => process.exit(),
};
for await (const order of createInterface({ input: process.stdin }))
  console.log(`${order}: ${await orders[order]!()}`);
