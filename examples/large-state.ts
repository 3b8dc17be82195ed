// A state with a hundred thousand records, in a `Map`, which finds each at once. Snapshots of it are written in short
// steps, so that the replica stays responsive. Start three: node large-state.ts 1, 2 and 3.
import { createReplica, jsonMachine } from "synod";

const stock = () =>
  jsonMachine({
    initial: { items: new Map<string, number>() },
    commands: {
      set: (state, counts: Record<string, number>) => {
        for (const [item, count] of Object.entries(counts)) state.items.set(item, count);
      },
    },
    queries: {
      size: (state) => state.items.size,
      count: (state, item: string) => state.items.get(item) ?? 0,
    },
  });

const id = process.argv[2];
const members = { 1: "127.0.0.1:7001", 2: "127.0.0.1:7002", 3: "127.0.0.1:7003" };
const replica = createReplica({ id: Number(id), members, dataDir: `data/stock-${id}`, machine: stock });
process.once("SIGINT", () => replica.close());
await replica.ready({ signal: AbortSignal.timeout(60_000) });

// A hundred commands with a thousand records each: one for each record would work, but take longer.
const pages = Array.from({ length: 100 }, (_, page) => ({
  set: Object.fromEntries(Array.from({ length: 1000 }, (_, i) => [`item-${page * 1000 + i}`, i])),
}));
if (id === "1") for await (const _ of replica.proposeAll(pages));
for await (const size of replica.watch("size")) {
  if (size === 100_000)
    console.log(`${size} items, item-99999: ${await replica.queries.count("item-99999")}`);
}
