// A node for `objects-kills.test.ts` and `objects-shards.test.ts`.

import { createNode } from "../../src/objects/index.js";
import { answerParent, ownPlace } from "../support/member-processes.js";
import { deposit } from "./objects-deposit.js";

const { id, members, dataDir } = ownPlace([1, 2, 3, 4, 5, 6]);
process.env.RECEIPTS = `${dataDir}/../receipts`;
const node =
  process.argv[5] === "shards"
    ? createNode<{ deposit: typeof deposit }>({
        discover: { hosts: Object.values(members).slice(0, id <= 3 ? 3 : 6), size: 3 },
        address: members[id],
        name: `n${id}`,
        secret: "0123456789abcdef".repeat(2),
        shards: 12,
        zone: `zone ${id % 3}`,
        replaceAfterMs: 25_000,
        threads: id % 2 === 0 ? 2 : undefined,
        dataDir,
        objects: new URL("./objects-deposit.js", import.meta.url),
      })
    : createNode({ ...ownPlace(), objects: { deposit }, cacheSize: [0, 1, 1000][id - 1] });
void node.crashed.then((error) => Promise.reject(error));
await node.ready();
const { get, keys } = node.objects.deposit;

const requests = {
  status: () => node.status(),
  /** Null for a call that has failed. */
  make: (all: string[]) =>
    Promise.all(
      all.map((key) =>
        get(key)
          .commands.make(undefined, { once: "make" })
          .catch(() => null),
      ),
    ),
  /** The code of the error for a call that has failed. */
  route: (all: string[]) =>
    Promise.all(
      all.map((key) =>
        get(key)
          .commands.make()
          .catch((error): string => error.code),
      ),
    ),
  drain: () => node.drain(),
  async statesByKey() {
    const all: Promise<readonly [string, typeof deposit.initial]>[] = [];
    for await (const key of keys())
      if (
        all.push(
          get(key)
            .queries.all()
            .then((state) => [key, state]),
        ) %
          500 ===
        0
      )
        await Promise.all(all);
    return Object.fromEntries(await Promise.all(all));
  },
  async states() {
    const all: string[] = [];
    for await (const key of keys()) all.push(key);
    return Promise.all(all.map((key) => get(key).queries.all(undefined, { local: true })));
  },
};
export type Requests = typeof requests;
answerParent(requests);
