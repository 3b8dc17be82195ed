// A program with named commands is upgraded while it serves: first its Synod, from the previous release, and then its
// state, by a migration. One replica has a snapshot from that release; the others replay their logs.
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import * as present from "../../../src/index.js";
import { freePorts } from "../../support/free-port.js";
import { scratchFolder } from "../../support/scratch-folder.js";
import { until } from "../../support/until.js";
import { earlierRelease, PREVIOUS_RELEASE } from "./earlier-release.js";

type Synod = typeof present;
type Shop = { orders: string[]; count?: number };

const IDS = [1, 2, 3];

function shop({ jsonMachine }: Synod, hasCount: boolean) {
  const count = (state: Shop) => {
    state.count = state.orders.length;
  };
  return jsonMachine({
    initial: (hasCount ? { orders: [], count: 0 } : { orders: ["first"] }) as Shop,
    ...(hasCount && { migrations: { 2: count } }),
    commands: {
      order(state, item: string, { version }) {
        state.orders.push(item);
        if (version >= 2) state.count! += 1;
      },
    },
    queries: { all: (state) => state },
  });
}

test("replicas of the previous release get this one, and then a migration", async (t) => {
  const entry = join(earlierRelease(PREVIOUS_RELEASE), "../../dist/src/index.js");
  const last = (await import(pathToFileURL(entry).href)) as Synod;
  const folder = scratchFolder();
  const port = await freePorts(IDS);
  const members = Object.fromEntries(IDS.map((id) => [id, `127.0.0.1:${port + id}`]));
  const faults: string[] = [];
  const open = (synod: Synod, id: number, hasCount: boolean) =>
    synod
      .createReplica({ id, members, dataDir: join(folder, `${id}`), machine: shop(synod, hasCount) })
      .on("fault", ({ text }) => faults.push(text));
  const replicas = IDS.map((id) => open(last, id, false));
  t.after(() => Promise.all(replicas.map((replica) => replica.close())));
  const orders = ["first"];
  const orderEverywhere = async () => {
    for (const replica of replicas) {
      await replica.ready();
      orders.push(`item ${orders.length}`);
      await replica.commands.order(orders.at(-1)!);
    }
    for (const replica of replicas) assert.deepEqual((await replica.queries.all()).orders, orders);
  };
  const roll = async (hasCount: boolean) => {
    for (const [i, id] of IDS.entries()) {
      await replicas[i]!.close();
      replicas[i] = open(present, id, hasCount);
      await orderEverywhere();
    }
  };
  await orderEverywhere();
  await replicas[0]!.snapshot();
  await roll(false);
  await roll(true);
  await until(async () => (await replicas[0]!.queries.all()).count !== undefined);
  await orderEverywhere();
  for (const replica of replicas)
    assert.deepEqual(await replica.queries.all(), { orders, count: orders.length });
  assert.doesNotMatch(faults.join("\n"), /differ|migration/);
});
