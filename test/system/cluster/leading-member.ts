// A process with one replica. While it leads, it adds to the state with its ballot again and again, and does not look
// at the signal: only the ballot stops it. Prints when a term begins and how it ends.
import { setTimeout } from "node:timers/promises";
import { createReplica } from "../../../src/index.js";
import { ledMachine } from "../../support/led-cluster.js";

const [id, members, dataDir] = process.argv.slice(2);
const replica = createReplica({
  id: Number(id),
  members: JSON.parse(members!) as Record<number, string>,
  dataDir: dataDir!,
  machine: ledMachine(),
});
let terms = 0;
replica.lead(async ({ ballot, signal }) => {
  terms += 1;
  const term = terms;
  console.log(`begins ${term} with ballot ${ballot}`);
  try {
    for (;;) {
      await replica.propose({ add: 1 }, { ballot });
      await setTimeout(1);
    }
  } catch (error) {
    console.log(`ends ${term} with ${(error as Error).name}`);
    if (!signal.aborted) await new Promise((resolve) => signal.addEventListener("abort", resolve));
    console.log(`knows ${term}`);
  }
});
