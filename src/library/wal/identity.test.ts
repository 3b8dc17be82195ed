// The identity of a data directory: durable before use, refused if it belongs to another replica, and safe at any
// crash.

import assert from "node:assert/strict";
import { test } from "node:test";
import { text, vote, WalLife } from "../../../test/support/wal-life.js";
import { crc32 } from "../../base/crc32.js";
import { PROTOCOL_VERSION } from "../../base/protocol-versions.js";
import { Random } from "../../base/random.js";
import { defaultConfig } from "../../paxos/cluster/genesis.js";
import { DataDirectory, DataDirectoryError, readIdentity } from "./identity.js";
import { MemoryDisk } from "./memory-disk.js";
import { createLog } from "./open-log.js";

const diskId = "0123456789abcdef0123456789abcdef";
const options = { clusterId: "00000000000000aa", replica: 2, randomHex: () => diskId };

async function refuses(disk: MemoryDisk, words: RegExp, given = options): Promise<void> {
  const before = new Map<string, string>();
  for (const name of await disk.list()) before.set(name, disk.bytesOf(name).join());
  const { writes } = disk;
  await assert.rejects(DataDirectory.open(disk, given), (error: Error) => {
    assert.ok(error instanceof DataDirectoryError);
    assert.match(error.message, words);
    return true;
  });
  assert.equal(disk.writes, writes);
  assert.deepEqual(await disk.list(), [...before.keys()]);
  for (const [name, content] of before) assert.equal(disk.bytesOf(name).join(), content);
}

test("a new directory gets an identity, and every start durably increases the incarnation", async () => {
  const disk = new MemoryDisk();
  for (let incarnation = 1; incarnation <= 3; incarnation += 1) {
    const { identity, genesis } = await DataDirectory.open(disk, options);
    const { clusterId } = options;
    const mark = { format: 2, version: 4, release: "Synod 0.2.0" };
    assert.deepEqual(identity, { ...mark, clusterId, replica: 2, diskId, incarnation, genesisCrc: 0 });
    assert.equal(genesis, null);
    disk.crash();
  }
});

test("the genesis is durable once saved, and cannot be replaced", async () => {
  const disk = new MemoryDisk();
  const directory = await DataDirectory.open(disk, options);
  await directory.saveGenesis(text("genesis"));
  disk.crash();
  const again = await DataDirectory.open(disk, options);
  assert.deepEqual(again.genesis, text("genesis"));
  await again.saveGenesis(text("genesis"));
  await assert.rejects(again.saveGenesis(text("another")), DataDirectoryError);
});

test("damaged or missing files are rewritten from memory, and nothing else is", async () => {
  const disk = new MemoryDisk();
  const directory = await DataDirectory.open(disk, options);
  const good = disk.bytesOf("identity").slice();
  // While the cluster is forming, the disk may have more than this object knows.
  disk.put("identity", text("rotten"));
  assert.deepEqual(await directory.repair(), []);
  disk.put("identity", good);
  await directory.saveGenesis(text("genesis"));
  const files = new Map(["genesis", "identity"].map((name) => [name, disk.bytesOf(name).slice()]));
  const { writes } = disk;
  assert.deepEqual(await directory.repair(), []);
  assert.equal(disk.writes, writes);
  for (const [name, bytes] of files) {
    for (const spoil of ["rot", "loss", "bad sector"] as const) {
      if (spoil === "rot")
        disk.put(
          name,
          bytes.map((byte, i) => (i === 3 ? byte ^ 1 : byte)),
        );
      if (spoil === "loss") await disk.remove(name);
      if (spoil === "bad sector") disk.loseSectors(name, 0, 1);
      assert.deepEqual(await directory.repair(), [name]);
      disk.crash();
      assert.deepEqual(disk.bytesOf(name), bytes);
    }
  }
  assert.deepEqual((await DataDirectory.open(disk, options)).genesis, text("genesis"));
});

test("a directory of another cluster, another replica or a newer format is refused and not changed", async () => {
  const disk = new MemoryDisk();
  await DataDirectory.open(disk, options);
  await refuses(disk, /belongs to cluster 00000000000000aa/, { ...options, clusterId: "00000000000000bb" });
  await refuses(disk, /belongs to replica 2, not to replica 3/, { ...options, replica: 3 });
  putIdentity(disk, { format: 3 });
  await refuses(disk, /format 3/);
});

function putIdentity(disk: MemoryDisk, file: object): void {
  const line = JSON.stringify(file);
  disk.put("identity", text(`${line}\n${crc32(text(line)).toString(16)}\n`));
}

test("it remembers the members, whoever was in the settings", async () => {
  const disk = new MemoryDisk();
  const cluster = defaultConfig("t", [{ id: 2, address: "b:1" }]);
  const directory = await DataDirectory.open(disk, { ...options, cluster });
  const members = [...cluster.members, { id: 3, address: "c:1", name: "c" }];
  await Promise.all([
    directory.raise(4),
    directory.saveMembers(members),
    directory.saveGenesis(text("genesis")),
  ]);
  disk.crash();
  const { cluster: known, version } = (await readIdentity(disk))!;
  assert.deepEqual([known, version], [{ token: "t", members }, 4]);
});

test("a directory of 0.1.0 stays readable for it until the version is raised", async () => {
  const disk = new MemoryDisk();
  const { identity: created } = await DataDirectory.open(disk, options);
  const { format: _, version: __, release: ___, ...first } = created;
  putIdentity(disk, { format: 1, ...first, genesisCrc: 0 });
  const directory = await DataDirectory.open(disk, options);
  assert.deepEqual([directory.identity.format, directory.version], [1, 0]);
  await directory.saveGenesis(text("genesis"));
  assert.match(Buffer.from(disk.bytesOf("identity")).toString(), /^\{"format":1,/);
  await Promise.all([directory.raise(4), directory.repair(), directory.raise(4)]);
  disk.crash();
  assert.match(Buffer.from(disk.bytesOf("identity")).toString(), /^\{"format":2,.*"version":4,/);
  const again = await DataDirectory.open(disk, options);
  assert.deepEqual([again.version, again.genesis], [4, text("genesis")]);
});

test("a release that does not know the version is told which one to install", async () => {
  const disk = new MemoryDisk();
  const next = PROTOCOL_VERSION + 1;
  const newer = await DataDirectory.open(disk, { ...options, knownVersion: next });
  assert.equal(newer.version, 4);
  await DataDirectory.open(disk, options);
  await newer.raise(next);
  await refuses(disk, /too old for the cluster .*: install .* or a later one$/);
  assert.equal((await DataDirectory.open(disk, { ...options, knownVersion: next })).version, next);
});

test("missing or damaged files are refused, and never mistaken for a first start", async () => {
  const disk = new MemoryDisk();
  const directory = await DataDirectory.open(disk, options);
  await directory.saveGenesis(text("genesis"));
  const life = await WalLife.open(disk);
  await life.sync([vote(1, 1, "a")], 1);

  const noIdentity = disk.copy();
  await noIdentity.remove("identity");
  await refuses(noIdentity, /file "identity" is missing/);
  const noGenesis = disk.copy();
  await noGenesis.remove("genesis");
  await refuses(noGenesis, /"genesis" of this data directory is missing/);
  for (const name of ["identity", "genesis"]) {
    const damaged = disk.copy();
    damaged.bytesOf(name)[3]! ^= 1;
    await refuses(damaged, new RegExp(`"${name}" of this data directory is damaged`));
  }
  const noPromise = disk.copy();
  for (const name of ["promise-a", "promise-b"]) await noPromise.remove(name);
  await refuses(noPromise, /promise-a and promise-b missing.*replace the member/);
  await assert.rejects(WalLife.open(noPromise), DataDirectoryError);
  const noSegment = disk.copy();
  await noSegment.remove("log-0000000001");
  await refuses(noSegment, /log-0000000001 is missing.*replace the member/);
  await assert.rejects(WalLife.open(noSegment), DataDirectoryError);
  const copied = new MemoryDisk();
  copied.put("identity.bak", text("x"));
  await refuses(copied, /contains identity.bak, but the file "identity" is missing/);
});

test("if a first start crashes anywhere, the next is still a first start or finds the complete identity", async () => {
  for (let dieAt = 1; dieAt < 60; dieAt += 1) {
    let operations = 0;
    let over = false;
    const disk: MemoryDisk = new MemoryDisk({
      schedule: (_, __, task) => {
        operations += 1;
        if (over || operations < dieAt) queueMicrotask(task);
      },
    });
    const first = createLog(disk)
      .then(() => DataDirectory.open(disk, options))
      .then((directory) => directory.saveGenesis(text("genesis")));
    await Promise.race([first, new Promise((resolve) => setImmediate(resolve))]);
    const died = operations >= dieAt;
    over = true;
    disk.crash(new Random(dieAt));
    const { identity, genesis } = await DataDirectory.open(disk.copy(), options);
    assert.ok(identity.incarnation <= 3);
    if (!died) assert.deepEqual(genesis, text("genesis"));
  }
});
