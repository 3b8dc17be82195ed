// A type of object, and real nodes, for the tests of this folder.
import { join } from "node:path";
import type { TestContext } from "node:test";
import { freePorts } from "../../test/support/free-port.js";
import { scratchFolder } from "../../test/support/scratch-folder.js";
import type { ReplicaEvents } from "../library/replica/status.js";
import { driver } from "../sqlite/machines-for-tests.js";
import { createNode, jsonObject, type NodeOptions, type ObjectTypes } from "./index.js";

export const cart = jsonObject({
  initial: { items: [] as string[] },
  commands: {
    add: (state, item: string) => state.items.push(item),
    addAt: (_state, at: number, { schedule }) => schedule("add", at, "late"),
    take(state) {
      if (state.items.length === 0)
        throw Object.assign(new RangeError("the cart is empty"), { code: "EMPTY" });
      return state.items.pop();
    },
    order: (state, _: undefined, { effect }) => effect("ship", state.items),
    drop: (_state, _: undefined, { remove }) => remove(),
  },
  queries: { items: (state) => state.items },
  effects: { ship() {} },
});

/** The nodes that `start` returns are closed after the test. */
export async function clusterOf(t: TestContext, ids: readonly number[] = [1]) {
  const folder = scratchFolder();
  const port = await freePorts(ids);
  const members = Object.fromEntries(ids.map((id) => [id, `127.0.0.1:${port + id}`]));
  const faults: ReplicaEvents["fault"][] = [];
  const start = <Types extends ObjectTypes>(
    objects: Types,
    more: Partial<Omit<NodeOptions<Types>, "objects">> = {},
  ) => {
    const { id = 1 } = more;
    const node = createNode({ id, members, driver, dataDir: join(folder, `${id}`), objects, ...more });
    t.after(() => node.close());
    // The nodes share one event loop, which a busy machine can hold up in any test.
    return node.on("fault", (fault) => fault.code !== "EVENT_LOOP_BLOCKED" && faults.push(fault));
  };
  return { folder, members, faults, start };
}

export async function all<T>(values: AsyncIterable<T>): Promise<T[]> {
  const list: T[] = [];
  for await (const value of values) list.push(value);
  return list;
}
