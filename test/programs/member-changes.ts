// Changes the members of a real cluster whose first two members serve clients. Each change waits until all serve again.
import { rm } from "node:fs/promises";
import { startSynod } from "../support/process.js";
import type { RealCluster } from "../support/real-cluster.js";
import { until } from "../support/until.js";
import { isVoter, type ListedMember, listedBy } from "../system/cluster/member-list.js";

const POLL = { everyMs: 200 };

/** A member other than `i` that serves clients. */
export const besides = (i: number): number => (i === 0 ? 1 : 0);

/** Adds member `i` with etcd's call, and starts it. */
export async function addMember(cluster: RealCluster, i: number): Promise<void> {
  const body = { peerURLs: [cluster.peerUrl(i)] };
  await change(cluster, i, "add", body, (listed) => listed !== undefined);
  await join(cluster, i);
}

/** Removes member `i` with etcd's call while it runs, and deletes its data. */
export async function removeMember(cluster: RealCluster, i: number): Promise<void> {
  await change(cluster, i, "remove", { ID: await idOf(cluster, i) }, (listed) => listed === undefined);
  await destroy(cluster, i);
  await cluster.ready();
}

/** Member `i` loses its disk, and `synod member replace` puts a new one at its address. etcd cannot do that. */
export async function replaceMember(cluster: RealCluster, i: number): Promise<void> {
  const id = BigInt(await idOf(cluster, i)).toString(16);
  await destroy(cluster, i);
  const endpoints = `--endpoints=${cluster.endpoint(besides(i))}`;
  const command = startSynod([endpoints, "--command-timeout=60s", "member", "replace", id]);
  try {
    await command.line(/will replace/);
    await join(cluster, i);
    await command.succeeded();
  } finally {
    // After a failure it would wait for the new member forever, and keep the whole run from ending.
    await command.stop();
  }
}

async function destroy(cluster: RealCluster, i: number): Promise<void> {
  await cluster.signal(i, "SIGKILL");
  await rm(cluster.dataDir(i), { recursive: true });
}

async function join(cluster: RealCluster, i: number): Promise<void> {
  const { name, launch } = cluster.members[i]!;
  const members = cluster.initialCluster([...new Set([0, 1, 2, i])]);
  const flags = [...(launch.flags ?? []), `--initial-cluster=${members}`, "--initial-cluster-state=existing"];
  cluster.launch(i, { flags });
  await cluster.ready();
  await until(
    async () => isVoter(await listOf(cluster, i), name),
    () => cluster.outputs,
    POLL,
  );
}

/** Repeats the call until it shows in the list: etcd refuses changes for 5 s after a member has come back. */
async function change(
  cluster: RealCluster,
  i: number,
  verb: string,
  request: object,
  isDone: (listed: ListedMember | undefined) => boolean,
): Promise<void> {
  const url = `http://${cluster.endpoint(besides(i))}/v3/cluster/member/${verb}`;
  let answer = "";
  const hasEffect = async (): Promise<boolean> => {
    answer = await (await fetch(url, { method: "POST", body: JSON.stringify(request) })).text();
    return isDone(await entryOf(cluster, i));
  };
  await until(hasEffect, () => `${answer}\n${cluster.outputs}`, POLL);
}

function listOf(cluster: RealCluster, i: number): Promise<readonly ListedMember[]> {
  return until(
    () => listedBy(cluster.endpoint(besides(i))),
    () => cluster.outputs,
    POLL,
  );
}

async function entryOf(cluster: RealCluster, i: number): Promise<ListedMember | undefined> {
  return (await listOf(cluster, i)).find(({ peerURLs }) => peerURLs.includes(cluster.peerUrl(i)));
}

async function idOf(cluster: RealCluster, i: number): Promise<string> {
  return (await entryOf(cluster, i))!.ID;
}
