// Accounts that are never overdrawn, and whose sum never changes, whatever is transferred at the same time.
// Start three: node accounts.ts 1, 2 and 3. Each can make a transfer first: node accounts.ts 1 ann bob 30
import { CommandRefused, createReplica, jsonMachine } from "synod";

type Transfer = { from: string; to: string; amount: number };

const accounts = () =>
  jsonMachine({
    initial: { ann: 100, bob: 100 } as Record<string, number>,
    commands: {
      transfer: (state, { from, to, amount }: Transfer) => {
        if (!(amount > 0)) throw new Error("the amount must be positive");
        state[to] = (state[to] ?? 0) + amount;
        state[from] = (state[from] ?? 0) - amount;
        // When a command throws, its changes are undone.
        if (state[from] < 0) throw new Error(`${from} does not have ${amount}`);
      },
    },
    queries: { all: (state) => state },
  });

const [id, from, to, amount] = process.argv.slice(2);
const members = { 1: "127.0.0.1:7001", 2: "127.0.0.1:7002", 3: "127.0.0.1:7003" };
const bank = createReplica({ id: Number(id), members, dataDir: `data/accounts-${id}`, machine: accounts });
process.once("SIGINT", () => bank.close());
await bank.ready({ signal: AbortSignal.timeout(60_000) });

if (from !== undefined && to !== undefined) {
  await bank.commands.transfer({ from, to, amount: Number(amount) }).catch((error) => {
    if (!(error instanceof CommandRefused)) throw error;
    console.log(`refused: ${error.message}`);
  });
}
for await (const balances of bank.watch("all")) console.log(JSON.stringify(balances));
