// Members with data from version 0.1.0, which ignored ETCD_ variables and read some texts as numbers.

import assert from "node:assert/strict";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeEach, describe, test } from "node:test";
import { scratchFolder } from "../../../../../test/support/scratch-folder.js";
import { NodeDisk } from "../../../../library/node/directory/node-disk.js";
import { DataDirectory } from "../../../../library/wal/identity.js";
import { clusterIdOf, defaultConfig, encodeGenesis, makeGenesis } from "../../../../paxos/cluster/genesis.js";
import type { Environment } from "../../../variables.js";
import { judgeForeign } from "../foreign-settings.js";
import { peekOnce } from "../peek.js";
import { identityOf } from "../serve-plan.js";
import { gatherSettings } from "../settings-sources.js";
import { chooseSettings } from "./choose-settings.js";

const root = scratchFolder();
const file = join(root, "synod.yaml");
let directory = "";
let count = 0;
beforeEach(() => {
  count += 1;
  directory = join(root, String(count));
});

/** Creates the data directory of replica 1 in a cluster of `members`. `hasMet`: they have been in contact. */
async function make(path: string, token: string, members: number, hasMet = true): Promise<void> {
  mkdirSync(path, { recursive: true });
  const ids = Array.from({ length: members }, (_, i) => i + 1);
  const cluster = defaultConfig(
    token,
    ids.map((id) => ({ id, address: `127.0.0.1:${id}` })),
  );
  const randomHex = () => "0123456789abcdef".repeat(2);
  const options = { clusterId: clusterIdOf(cluster), replica: 1, randomHex };
  const data = await DataDirectory.open(NodeDisk.in(path), options);
  const disks = new Map(ids.map((id) => [id, `${id}`.repeat(32)]));
  if (hasMet) await data.saveGenesis(encodeGenesis(makeGenesis(cluster, disks)));
}

async function choose(flags: Record<string, string>, environment: Environment = {}) {
  const { settings, note } = await chooseSettings(
    gatherSettings(new Map(Object.entries(flags)), environment),
    peekOnce(),
  );
  const { dataDir, token, peers } = identityOf(settings);
  return { dataDir, token, members: peers.length, warning: note?.text ?? "" };
}

const THREE = "default=http://127.0.0.1:1,m2=http://127.0.0.1:2,m3=http://127.0.0.1:3";

describe("settings of a member that already has data", () => {
  test("a token that 0.1.0 read as a number stays that number, but only for its data", async () => {
    writeFileSync(file, "initial-cluster-token: 767e04\n");
    const flags = { "config-file": file, "data-dir": directory };
    assert.deepEqual(await choose(flags), { dataDir: directory, token: "767e04", members: 1, warning: "" });
    await make(directory, "7670000", 1);
    const old = await choose(flags);
    assert.equal(old.token, "7670000");
    assert.match(old.warning, /initial-cluster-token in .*synod.yaml is read as "7670000"/);
    rmSync(directory, { recursive: true });
    await make(directory, "767e04", 1);
    assert.equal((await choose(flags)).token, "767e04");
  });

  test("also before its members have been in contact", async () => {
    writeFileSync(file, `initial-cluster-token: 0x10\ninitial-cluster: ${THREE}\n`);
    await make(directory, "16", 3, false);
    assert.equal((await choose({ "config-file": file, "data-dir": directory })).token, "16");
  });

  test("data under a name that was read as a number is found", async () => {
    writeFileSync(file, `name: 1.50\n`);
    await make(`${directory}/1.5.synod`, "synod-cluster", 1);
    const before = process.cwd();
    process.chdir(directory);
    try {
      assert.equal((await choose({ "config-file": file })).dataDir, "1.5.synod");
    } finally {
      process.chdir(before);
    }
  });

  test("data in the place given without ETCD_ variables is used, unless there is data in the new place", async () => {
    const elsewhere = `${directory}-etcd`;
    const environment = {
      SYNOD_DATA_DIR: "",
      ETCD_DATA_DIR: elsewhere,
      ETCD_NAME: "m2",
      ETCD_INITIAL_CLUSTER: THREE,
    };
    const before = process.cwd();
    mkdirSync(directory);
    process.chdir(directory);
    try {
      assert.deepEqual(await choose({}, environment), {
        dataDir: elsewhere,
        token: "synod-cluster",
        members: 3,
        warning: "",
      });
      await make("default.synod", "synod-cluster", 1);
      const old = await choose({}, environment);
      assert.deepEqual([old.dataDir, old.members], ["default.synod", 1]);
      assert.match(
        old.warning,
        /ETCD_NAME is ignored, ETCD_DATA_DIR is ignored, ETCD_INITIAL_CLUSTER is ignored/,
      );
      await make(elsewhere, "synod-cluster", 3);
      assert.deepEqual((await choose({}, environment)).dataDir, elsewhere);
    } finally {
      process.chdir(before);
    }
  });

  test("a member that continues without ETCD_ variables ignores invalid ones", async () => {
    const environment = { ETCD_WAL_DIR: "/wal", ETCD_DATA_DIR: `${directory}-etcd` };
    const flags = { name: directory };
    const refusals = async () => {
      const { settings } = await chooseSettings(
        gatherSettings(new Map(Object.entries(flags)), environment),
        peekOnce(),
      );
      return judgeForeign(settings).refusals.map(({ source }) => source);
    };
    assert.deepEqual(await refusals(), ["ETCD_WAL_DIR"]);
    await make(`${directory}.synod`, "synod-cluster", 1);
    assert.deepEqual(await refusals(), []);
  });

  test("if both use the same directory, its cluster decides", async () => {
    const flags = { "data-dir": directory };
    const environment = { ETCD_INITIAL_CLUSTER: THREE, ETCD_INITIAL_CLUSTER_TOKEN: "t" };
    await make(directory, "synod-cluster", 1);
    assert.deepEqual((await choose(flags, environment)).members, 1);
    rmSync(directory, { recursive: true });
    await make(directory, "t", 3);
    assert.deepEqual((await choose(flags, environment)).members, 3);
  });
});
