// Earlier nodes of `synod/objects` are upgraded while they serve, with one shard and with several. Each call and each
// alarm takes effect once, and all copies stay equal.
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import * as present from "../../../src/objects/index.js";
import { freePorts } from "../../support/free-port.js";
import { scratchFolder } from "../../support/scratch-folder.js";
import { until } from "../../support/until.js";
import { earlierRelease, releasesSince } from "./earlier-release.js";

const IDS = [1, 2, 3];
const KEYS = ["a", "b", "c", "d", "e", "f"];

function ticketsOf({ jsonObject }: typeof present) {
  return jsonObject({
    initial: { tickets: [] as { at: number; number: number }[], alarms: 0 },
    commands: {
      draw(state, _: undefined, { now, random, schedule }) {
        schedule("ring", now + 50);
        return state.tickets.push({ at: now, number: random() });
      },
      ring(state) {
        state.alarms += 1;
      },
    },
    queries: { all: (state) => state },
  });
}

for (const version of releasesSince("0.4.0")) {
  for (const shards of [1, 3]) {
    test(`nodes of ${version} with ${shards} shards get this release, one after the other`, async (t) => {
      const entry = new URL("../dist/src/objects/index.js", pathToFileURL(earlierRelease(version)));
      const earlier = (await import(entry.href)) as typeof present;
      const folder = scratchFolder();
      const port = await freePorts(IDS);
      const members = Object.fromEntries(IDS.map((id) => [id, `127.0.0.1:${port + id}`]));
      const faults: string[] = [];
      const start = (id: number, release: typeof present) => {
        const objects = { tickets: ticketsOf(release) };
        const node = release.createNode({ id, members, dataDir: join(folder, `${id}`), objects, shards });
        t.after(() => node.close());
        return node.on("fault", ({ text }) => faults.push(text));
      };
      const nodes = IDS.map((id) => start(id, earlier));
      let rounds = 0;
      const drawEverywhere = async () => {
        await Promise.all(nodes.map((node) => node.ready()));
        rounds += 1;
        for (const key of KEYS) {
          const copies = nodes.map((node) => node.objects.tickets.get(key));
          for (const copy of copies)
            assert.equal(await copy.commands.draw(undefined, { once: `${rounds}` }), rounds);
        }
        for (const key of KEYS) {
          const copies = nodes.map((node) => node.objects.tickets.get(key));
          await until(async () => (await copies[0]!.queries.all()).alarms === rounds);
          const state = await copies[0]!.queries.all();
          for (const copy of copies) assert.deepEqual(await copy.queries.all(), state);
        }
      };
      await drawEverywhere();
      for (const [i, id] of IDS.entries()) {
        await nodes[i]!.close();
        nodes[i] = start(id, present);
        await drawEverywhere();
      }
      await drawEverywhere();
      assert.doesNotMatch(faults.join("\n"), /differ/);
    });
  }
}
