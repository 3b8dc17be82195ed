// The objects with which `record.ts` creates packs and waiting messages, and the tests open them.
import { join } from "node:path";
import { createNode, jsonObject, type Refusal } from "../../src/objects/index.js";
import { freePorts } from "../support/free-port.js";
import { NODE_IDS } from "./released-wallets.js";

/** The recorded clusters, with their numbers of shards. */
export const MAIL_CLUSTERS = { mail: 1, "mail-shards": 3 };
/** The mailbox whose messages wait. */
export const BLOCKED = "blocked";

function mailboxType(hasBug: boolean) {
  return jsonObject({
    initial: { letters: [] as string[] },
    commands: {
      post(_state, { to, text }: { to: string; text: string }, { send }) {
        send("mailbox", to, "receive", text, { onRefused: "takeBack" });
      },
      receive(state, text: string) {
        if (text === "") throw new RangeError("the letter is empty");
        state.letters.push(text);
      },
      takeBack(state, { message, error }: Refusal<string>) {
        // The later messages of this object wait behind this one.
        if (hasBug) throw new Error("a bug");
        state.letters.push(`refused by ${message.key}: ${error.message}`);
      },
      close: (_state, _: undefined, { remove }) => remove(),
    },
    queries: { letters: (state) => state.letters },
  });
}

interface MailOptions {
  /** It has a data directory for each node. */
  readonly folder: string;
  readonly shards: number;
  readonly hasBug: boolean;
  readonly restore?: string | undefined;
}

/** Three nodes, on other ports at every call. Resolves when all of them serve. */
export async function openMail({ folder, shards, hasBug, restore }: MailOptions) {
  const port = await freePorts(NODE_IDS);
  const members = Object.fromEntries(NODE_IDS.map((id) => [id, `127.0.0.1:${port + id}`]));
  const objects = { mailbox: mailboxType(hasBug) };
  const faults: string[] = [];
  const nodes = NODE_IDS.map((id) =>
    createNode({ id, members, dataDir: join(folder, `${id}`), objects, shards, restore }).on(
      "fault",
      ({ text }) => faults.push(text),
    ),
  );
  await Promise.all(nodes.map((node) => node.ready()));
  const node = nodes[0]!;
  const { mailbox } = node.objects;
  return {
    node,
    mailbox,
    faults,
    /** The receiver of each message that has not run yet. */
    async waiting(): Promise<string[]> {
      const keys: string[] = [];
      for await (const { key } of node.pending({ kind: "message" })) keys.push(key);
      return keys;
    },
    /** A line for each mailbox. */
    async letters(): Promise<string[]> {
      const keys: string[] = [];
      for await (const key of mailbox.keys()) keys.push(key);
      return Promise.all(keys.map(async (key) => `${key}: ${await mailbox.get(key).queries.letters()}`));
    },
    close: () => Promise.all(nodes.map((each) => each.close())),
  };
}
