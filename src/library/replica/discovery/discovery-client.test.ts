// A start begins again when the disk was too full for a pledge.
import assert from "node:assert/strict";
import { test } from "node:test";
import { NodeClock } from "../../node/node-clock.js";
import type { Directory } from "../startup/decide.js";
import { DiscoveryClient } from "./discovery-client.js";

test("a second attempt to start asks the others again", async () => {
  const asked: string[] = [];
  const ports = {
    clock: new NodeClock(),
    ownAddress: async () => "a:1",
    listen: async () => async () => {},
    lookUp: async () => ["b:1"],
    async ask(address: string) {
      asked.push(address);
      return { silence: "ECONNREFUSED" };
    },
  };
  const client = new DiscoveryClient(
    { token: "t", name: "a", size: 2, quorum: "majority" } as never,
    ports as never,
  );
  const directory = { identity: { diskId: "disk" }, genesis: null } as Directory;
  for (let attempt = 0; attempt < 2; attempt += 1) {
    await client.settings(directory);
    const stopListening = await client.listen(directory);
    await client.round(directory, 0, new AbortController().signal);
    await stopListening();
  }
  assert.deepEqual(asked, ["b:1", "b:1"]);
});
