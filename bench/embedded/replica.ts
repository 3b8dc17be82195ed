// A member of the benchmark: a replica with a counter. It says when it leads, and then measures its own commands.
import { createReplica, jsonMachine } from "../../src/index.js";
import { serveLoads } from "./serve-loads.js";

interface Counter {
  sum: number;
}

const id = Number(process.argv[2]);
const base = Number(process.argv[3]);
const dataDir = process.argv[4]!;
const machine = jsonMachine({
  initial: { sum: 0 },
  apply: (state: Counter, command: { add: number; text?: string }) => {
    state.sum += command.add;
    return state.sum;
  },
  query: (state: Counter, _query: null) => state.sum,
});
const members = Object.fromEntries([1, 2, 3].map((each) => [each, `127.0.0.1:${base + each}`]));
const replica = createReplica({ id, members, dataDir, machine });
await replica.ready();
if (replica.status().leader === id) {
  serveLoads((bytes) => {
    const command = bytes === 0 ? { add: 1 } : { add: 1, text: "x".repeat(bytes) };
    return () => replica.propose(command);
  });
}
