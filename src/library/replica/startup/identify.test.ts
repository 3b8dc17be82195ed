// What the start does to a directory before the machine is opened.
import assert from "node:assert/strict";
import { test } from "node:test";
import { clusterIdOf, defaultConfig } from "../../../paxos/cluster/genesis.js";
import { NODE_PLATFORM } from "../../node/platform.js";
import { DataDirectory } from "../../wal/identity.js";
import { MemoryDisk } from "../../wal/memory-disk.js";
import type { StartMode } from "./asking.js";
import { identify } from "./identify.js";

const clusterOf = (token: string) => defaultConfig(token, [{ id: 1, address: "a:1" }]);

function start(disk: MemoryDisk, token: string, mode?: StartMode, { signal } = new AbortController()) {
  return identify({ ...NODE_PLATFORM, id: 1, cluster: clusterOf(token), mode, disk, signal, onWaiting() {} });
}

test("an empty directory gets a log but no identity, so that wrong settings can still be corrected", async () => {
  const disk = new MemoryDisk();
  await start(disk, "wrong");
  disk.crash();
  assert.deepEqual(await disk.list(), ["promise-a", "promise-b"]);
  await start(disk, "own");
});

test("a directory with an identity is not changed, whether it is accepted or refused", async () => {
  const disk = new MemoryDisk();
  const cluster = clusterOf("own");
  await DataDirectory.open(disk, {
    clusterId: clusterIdOf(cluster),
    replica: 1,
    cluster,
    randomHex: () => "1".repeat(32),
  });
  const { writes } = disk;
  await start(disk, "own");
  await assert.rejects(start(disk, "wrong"), /whose token is "own", not "wrong"/);
  for (const name of ["promise-a", "promise-b"]) await disk.remove(name);
  await assert.rejects(start(disk, "own"), { code: "DATA_DIRECTORY", message: /promise/ });
  assert.equal(disk.writes, writes);
});

test("a replica that is closed does not wait for the end of a round, and stops listening", async (t) => {
  const stopping = new AbortController();
  const stopListening = t.mock.fn(async () => {});
  const mode: StartMode = {
    settings: async () => ({ kind: "join", address: "a:1", token: "own" }),
    listen: async () => stopListening,
    round: () => new Promise(() => setImmediate(() => stopping.abort())),
  };
  await assert.rejects(start(new MemoryDisk(), "own", mode, stopping), /closed before it could join/);
  assert.equal(stopListening.mock.callCount(), 1);
});
