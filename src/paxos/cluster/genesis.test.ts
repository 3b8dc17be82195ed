// Genesis: all replicas compute the same bytes, can read them back, and reject them if any byte is damaged.
import assert from "node:assert/strict";
import { test } from "node:test";
import { fc } from "../../../test/support/seeded.js";
import {
  type ClusterConfig,
  clusterIdOf,
  decodeGenesis,
  encodeGenesis,
  genesisFormatOf,
  makeGenesis,
} from "./genesis.js";

const config: ClusterConfig = {
  token: "tøken",
  members: [
    { id: 2, address: "b:1" },
    { id: 1, address: "a:1" },
    { id: 3, address: "c:1" },
  ],
  alpha: 64,
  quorum: "majority",
  digestInterval: 1024,
};
const disks = new Map([
  [1, "d1"],
  [2, "d2"],
  [3, "d3"],
]);

test("the order in which members are listed makes no difference", () => {
  const other = { ...config, members: [...config.members].reverse() };
  assert.deepEqual(encodeGenesis(makeGenesis(config, disks)), encodeGenesis(makeGenesis(other, disks)));
  assert.equal(clusterIdOf(config), clusterIdOf(other));
  assert.match(clusterIdOf(config), /^[0-9a-f]{16}$/);
});

test("the cluster id depends on every setting that must be the same everywhere", () => {
  const [first, ...rest] = config.members;
  const others: ClusterConfig[] = [
    { ...config, token: "other" },
    { ...config, alpha: 65 },
    { ...config, digestInterval: 1025 },
    { ...config, quorum: { accept: 1, prepare: 3 } },
    { ...config, witness: 2 },
    { ...config, witness: 3 },
    { ...config, members: rest },
    { ...config, members: [{ ...first!, address: "b:2" }, ...rest] },
  ];
  const ids = new Set([config, ...others].map(clusterIdOf));
  assert.equal(ids.size, others.length + 1);
});

test("a genesis can be read back, and damaged or random bytes are rejected", async () => {
  const plain = { ...config, quorum: "majority" } as const;
  for (const one of [plain, { ...plain, quorum: { accept: 1, prepare: 3 } }, { ...plain, witness: 3 }]) {
    const genesis = makeGenesis(one, disks);
    const bytes = encodeGenesis(genesis);
    assert.deepEqual(decodeGenesis(bytes), genesis);
    for (let i = 0; i < bytes.length; i += 1) {
      const damaged = bytes.slice();
      damaged[i]! ^= 0x10;
      assert.equal(decodeGenesis(damaged), null, `byte ${i}`);
      assert.equal(decodeGenesis(bytes.subarray(0, i)), null, `cut at ${i}`);
    }
  }
  await fc.assert(
    fc.property(fc.uint8Array(), (noise) => {
      assert.equal(decodeGenesis(noise), null);
    }),
  );
});

test("releases that know only majorities read such a genesis, and refuse one with other quorum sizes", () => {
  const formatWith = (quorum: ClusterConfig["quorum"]) =>
    genesisFormatOf(encodeGenesis(makeGenesis({ ...config, quorum }, disks)));
  assert.equal(formatWith("majority"), 1);
  assert.equal(formatWith({ accept: 1, prepare: 3 }), 2);
});
