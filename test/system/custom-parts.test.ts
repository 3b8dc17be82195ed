// The storage, the network and the backup of the guides, run as readers would: with their contracts, and under a
// cluster.

import assert from "node:assert/strict";
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, test } from "node:test";
import { pathToFileURL } from "node:url";
import { transformSync } from "esbuild";
import {
  createReplica,
  type EmbeddedReplica,
  jsonMachine,
  networkContract,
  type ReplicaNetwork,
  type ReplicaStorage,
  storageContract,
} from "../../src/index.js";
import { ROOT } from "../support/checkout.js";
import { programsOf } from "../support/document-examples.js";
import { scratchFolder } from "../support/scratch-folder.js";
import { until } from "../support/until.js";

const folder = scratchFolder();
mkdirSync(join(folder, "node_modules"));
symlinkSync(ROOT, join(folder, "node_modules/synod"));
writeFileSync(join(folder, "package.json"), '{ "type": "module" }');

const PROGRAMS = new Map([
  ...programsOf("docs/state-machines/custom-parts.md"),
  ...programsOf("docs/backups.md"),
]);

async function load<T>(name: string): Promise<T> {
  const { code } = transformSync(PROGRAMS.get(`${name}.ts`)!, { loader: "ts" });
  const path = join(folder, `${name}.js`);
  writeFileSync(path, code);
  return (await import(pathToFileURL(path).href)) as T;
}

const { memoryStorage } = await load<{ memoryStorage: () => ReplicaStorage }>("memory-storage");
const { localNetwork } = await load<{ localNetwork: (replicas: Map<never, never>) => ReplicaNetwork }>(
  "local-network",
);
const { backUp } = await load<{
  backUp: <C, R, Q, A>(replica: EmbeddedReplica<C, R, Q, A>, path: string) => Promise<void>;
}>("backup");

describe("the storage of the guide", () => {
  for (const { name, run } of storageContract) test(name, () => run(async () => memoryStorage()));
});

describe("the network of the guide", () => {
  for (const { name, run } of networkContract) {
    test(name, () => {
      const replicas = new Map<never, never>();
      return run({ make: () => localNetwork(replicas), address: (id) => `replica ${id}` });
    });
  }
});

test("a cluster runs on both, survives the end of its leader, and can be backed up and restored", async () => {
  const members = { 1: "one", 2: "two", 3: "three" };
  const replicas = new Map<never, never>();
  const start = (id: number, storage: ReplicaStorage, restore?: string) =>
    createReplica({
      id,
      members,
      storage,
      restore,
      network: localNetwork(replicas),
      machine: jsonMachine({
        initial: { words: [] as string[] },
        apply: (state, word: string) => state.words.push(word),
        query: (state, _query: null) => state.words,
      }),
    });
  const storages = [1, 2, 3].map(memoryStorage);
  const cluster = storages.map((storage, i) => start(i + 1, storage));
  await Promise.all(cluster.map((replica) => replica.ready()));
  assert.equal(await cluster[0]!.propose("a"), 1);
  const leader = cluster[0]!.status().leader - 1;
  await cluster[leader]!.close();
  const other = cluster[(leader + 1) % 3]!;
  assert.equal(await other.propose("b"), 2);
  cluster[leader] = start(leader + 1, storages[leader]!);
  assert.deepEqual(await cluster[leader]!.read(null), ["a", "b"]);
  const { peers } = other.measurements();
  assert.ok(peers.length === 2 && peers.every(({ sentBytes }) => sentBytes > 0));
  const backup = join(folder, "words.backup");
  await backUp(other, backup);
  await Promise.all(cluster.map((replica) => replica.close()));
  const restored = [1, 2, 3].map((id) => start(id, memoryStorage(), backup));
  assert.deepEqual(await restored[2]!.read(null), ["a", "b"]);
  await Promise.all(restored.map((replica) => replica.close()));
});

test("a replica joins a running cluster over a network of the program, and others can come back later", async () => {
  let replicas = new Map<never, never>();
  const started: { close(): Promise<void> }[] = [];
  const start = (
    place: { id: number; members: Record<number, string> } | { join: string[]; address: string },
  ) => {
    const machine = jsonMachine({
      initial: { total: 0 },
      apply: (state, add: number) => (state.total += add),
      query: (state, _query: null) => state.total,
    });
    return (storage: ReplicaStorage) => {
      const replica = createReplica({ ...place, storage, network: localNetwork(replicas), machine });
      started.push(replica);
      return replica;
    };
  };
  const members = { 1: "one", 2: "two", 3: "three" };
  const storages = [1, 2, 3, 4, 5].map(memoryStorage);
  const alone = start({ join: ["one"], address: "four" })(memoryStorage());
  const isRefused = assert.rejects(alone.started(), /cannot join .* at one \(no replica is running\)/);
  replicas = new Map<never, never>();
  const [one, two, three] = [1, 2, 3].map((id) => start({ id, members })(storages[id - 1]!));
  assert.equal(await one!.propose(1), 1);
  const joinAs = async (address: string, replaces: number, storage: ReplicaStorage) => {
    const { id } = await two!.addMember({ address, replaces });
    const joined = start({ join: ["one", "two"], address })(storage);
    await joined.ready();
    await until(() => two!.members().every((member) => member.isVoter && member.id !== replaces));
    assert.equal(joined.status().id, id);
    return joined;
  };
  await one!.close();
  const four = await joinAs("four", 3, storages[3]!);
  assert.equal(((await three!.crashed) as { code?: string }).code, "MEMBER_REMOVED");
  assert.equal(await four.propose(1), 2);
  await four.close();
  // Replica 1 has never heard of 4. Both come back, and 2 goes: they are a majority of 1, 2 and 4.
  const again = start({ join: ["two"], address: "four" })(storages[3]!);
  await again.ready();
  await two!.close();
  const back = start({ id: 1, members: { 1: "one", 2: "two", 4: "four" } })(storages[0]!);
  assert.equal(await back.propose(1), 3);
  await isRefused;
  await Promise.all(started.map((replica) => replica.close()));
});
