// Starts a member with flags, a real data directory and scripted peers, and stops it when it would connect to them.

import type { Note } from "../../src/cli/daemon/logger.js";
import { planOf } from "../../src/cli/etcd/serve/serve-command.js";
import { gatherSettings } from "../../src/cli/etcd/serve/settings-sources.js";
import { identityOptions } from "../../src/cli/etcd/serve/start-member.js";
import { jsonMachine } from "../../src/index.js";
import { checkReplica } from "../../src/library/check-replica.js";
import { startReplica } from "../../src/library/create-replica.js";
import { worded } from "../../src/library/faults/sentence.js";
import { NodeDisk } from "../../src/library/node/directory/node-disk.js";
import { NodeClock } from "../../src/library/node/node-clock.js";
import { NODE_PLATFORM, type Platform } from "../../src/library/node/platform.js";
import {
  DataDirectory,
  type GivenSettings,
  makeRestored,
  readIdentity,
} from "../../src/library/wal/identity.js";
import { newestOf, PromiseFiles, settled } from "../../src/library/wal/promise-file.js";
import type { Reply } from "../../src/library/wire/newcomer.js";
import {
  type ClusterConfig,
  type ClusterMember,
  clusterIdOf,
  defaultConfig,
  encodeGenesis,
  makeGenesis,
  restoredConfig,
} from "../../src/paxos/cluster/genesis.js";
import { serverWording } from "../../src/server/wording.js";

export const MEMBERS = ["a", "b", "c"].map((name, i) => ({ id: i + 1, name, address: `${name}:2380` }));
const SUM = "ab".repeat(32);

/** What has happened to the data directory of replica 1. By default it has voted in a cluster of `MEMBERS`. */
export interface History {
  readonly token?: string;
  readonly founders?: readonly ClusterMember[];
  /** The roster, if it has changed. */
  readonly members?: readonly ClusterMember[];
  readonly given?: GivenSettings;
  readonly witness?: number;
  readonly isRestored?: boolean;
  readonly isFormed?: boolean;
  readonly hasVoted?: boolean;
  /** Version 0.1.0 saved neither token nor members. */
  readonly isOfFirstRelease?: boolean;
}

export function genesisOf(config: ClusterConfig): Uint8Array {
  return encodeGenesis(
    makeGenesis(config, new Map(config.members.map(({ id }) => [id, `${id}`.repeat(32)]))),
  );
}

export async function makeDirectory(path: string, history: History = {}): Promise<void> {
  const {
    token = "synod-cluster",
    founders = MEMBERS,
    isRestored,
    isFormed = true,
    hasVoted = isFormed,
  } = history;
  const disk = await NodeDisk.open(path);
  const cluster = defaultConfig(token, founders, "majority", history.witness);
  const config = isRestored ? restoredConfig(cluster, SUM) : cluster;
  const diskId = "1".repeat(32);
  const owner = {
    clusterId: clusterIdOf(config),
    replica: 1,
    diskId,
    ...(!history.isOfFirstRelease && { cluster }),
  };
  if (isRestored) await makeRestored(disk, { ...owner, restored: { slot: 5, sum: SUM } });
  if (isRestored && !isFormed) return;
  const directory = await DataDirectory.open(disk, { ...owner, randomHex: () => diskId });
  if (!isFormed) return;
  await directory.saveGenesis(genesisOf(config));
  await directory.saveMembers(history.members ?? founders, history.given);
  if (!hasVoted || isRestored) return;
  const promises = await PromiseFiles.open(disk, await disk.list(), 0, null);
  await settled((done) => promises.write({ ...newestOf([]), promised: 1 }, done));
  await promises.close();
}

/** Its time jumps while the peers are asked, so that nothing has to wait for a time limit. */
class HurriedClock extends NodeClock {
  skippedMs = 0;

  override now(): number {
    return super.now() + this.skippedMs;
  }

  override at(at: number, task: () => void) {
    return super.at(at - this.skippedMs, task);
  }
}

/**
 * Returns the error, or who the member has become followed by the warnings. `reply` is what every other member answers;
 * without it, none may be asked.
 */
export async function trialStart(flags: Readonly<Record<string, string>>, reply?: Reply): Promise<string> {
  const notes: Note[] = [];
  const connects = new Error("the member connects");
  const clock = new HurriedClock();
  const wording = serverWording();
  const ask = async (address: string): Promise<Reply> => {
    clock.skippedMs += 6000;
    if (reply === undefined) throw new Error(`asks ${address}`);
    return reply;
  };
  const platform: Platform = {
    ...NODE_PLATFORM,
    clock,
    askOverTcp: () => ask,
    network: () => ({
      start: () => Promise.reject(connects),
      send() {},
      setPeers() {},
      async close() {},
      measured: [],
    }),
    discovery: ({ address, hosts }) => ({
      clock,
      ask,
      ownAddress: async () => address!,
      lookUp: async () => hosts.map(({ host, port }) => `${host}:${port}`).filter((one) => one !== address),
      listen: async () => async () => {},
      report: (words) => {
        const text = worded(words, wording);
        if (text !== "looking for the other members") throw new Error(`waits: ${text}`);
      },
    }),
  };
  try {
    const plan = await planOf(gatherSettings(new Map(Object.entries(flags)), {}), notes);
    const { dataDir, token, quorums } = plan;
    const { byName, ...identity } = identityOptions(plan);
    const checked = checkReplica(
      { platform, byName, wording, segmentBytes: 1 << 16 },
      {
        ...identity,
        dataDir,
        token,
        quorums,
        tls: { cert: "unused", key: "unused", ca: "unused" },
        machine: jsonMachine({ initial: {}, apply: () => null, query: () => null }),
        logger: { info() {}, warn() {}, error() {} },
      },
    );
    const { replica } = startReplica(checked);
    const error = await replica.crashed;
    await replica.close();
    if (error !== connects) throw error;
    const { id, cluster } = replica.options;
    const { genesisCrc, isWitness } = (await readIdentity(NodeDisk.forReading(dataDir)))!;
    return [
      `${genesisCrc === 0 ? "forms" : "is in"} ${cluster.token} as ${isWitness ? "witness " : ""}${id}`,
      cluster.members.map((member) => `${member.id} ${member.name}=${member.address}`).join(", "),
      ...(cluster.witness === undefined ? [] : [`witness ${cluster.witness}`]),
      ...(cluster.quorum === "majority" ? [] : [`writes need ${cluster.quorum.accept}`]),
      ...notes.map(({ text }) => text).filter((text) => !text.includes("without TLS")),
    ].join("; ");
  } catch (error) {
    return (error as Error).message;
  }
}
