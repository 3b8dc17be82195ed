// The nodes of `synod/objects` with which `record.ts` creates data, and the tests open it.
import { join } from "node:path";
import { createNode, jsonObject } from "../../src/objects/index.js";
import { freePorts } from "../support/free-port.js";

export const NODE_IDS = [1, 2, 3];
/** The recorded clusters, with their numbers of shards. */
export const WALLET_CLUSTERS = { wallets: 1, "wallets-shards": 3 };
export const WALLET_KEYS = ["ann", "bob", "cem", "dee", "eve", "\u{1f642}"];
/** Longer than the recording takes, and long past when a test runs. */
const REMINDER_MS = 120_000;
const CENTURY_MS = 36_500 * 86_400_000;

export interface Receipt {
  readonly id: string;
  readonly key: string;
  readonly cents: number;
}

export function walletType(sendReceipt: (receipt: Receipt) => void) {
  return jsonObject({
    initial: { cents: 0, deposits: [] as { at: Date; token: number }[], reminders: 0 },
    onceMs: CENTURY_MS,
    commands: {
      deposit(state, cents: number, { now, random, effect, schedule }) {
        if (cents <= 0) throw new RangeError("a deposit must be positive");
        state.cents += cents;
        state.deposits.push({ at: new Date(now), token: random() });
        effect("receipt", cents);
        schedule("remind", now + REMINDER_MS);
        return state.cents;
      },
      remind(state) {
        state.reminders += 1;
      },
      close: (_state, _: undefined, { remove }) => remove(),
    },
    queries: {
      money: ({ cents, deposits }) => ({ cents, deposits }),
      reminders: (state) => state.reminders,
    },
    effects: { receipt: async (cents: number, { id, key }) => sendReceipt({ id, key, cents }) },
  });
}

interface WalletOptions {
  /** It has a data directory for each node. */
  readonly folder: string;
  readonly shards: number;
  readonly sendReceipt: (receipt: Receipt) => void;
  readonly restore?: string | undefined;
}

/** Three nodes, on other ports at every call. Resolves when all of them serve. */
export async function openWallets({ folder, shards, sendReceipt, restore }: WalletOptions) {
  const port = await freePorts(NODE_IDS);
  const members = Object.fromEntries(NODE_IDS.map((id) => [id, `127.0.0.1:${port + id}`]));
  const objects = { wallet: walletType(sendReceipt) };
  const faults: string[] = [];
  const nodes = NODE_IDS.map((id) =>
    createNode({ id, members, dataDir: join(folder, `${id}`), objects, shards, restore }).on(
      "fault",
      ({ text }) => faults.push(text),
    ),
  );
  await Promise.all(nodes.map((node) => node.ready()));
  const { wallet } = nodes[0]!.objects;
  return {
    nodes,
    wallet,
    faults,
    /** A line for each wallet. */
    async money(): Promise<string[]> {
      const lines: string[] = [];
      for await (const key of wallet.keys())
        lines.push(`${key}: ${JSON.stringify(await wallet.get(key).queries.money())}`);
      return lines;
    },
    close: () => Promise.all(nodes.map((node) => node.close())),
  };
}
