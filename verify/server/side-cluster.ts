// For the scenarios that have a cluster of their own, because the checks of the main run know only one history.
import { bytesOfLatin1, latin1OfBytes } from "../../src/base/latin1.js";
import { memberIdOf } from "../../src/server/etcd/calls/member-id.js";
import type { Dice } from "../dice.js";
import type { Machine } from "../world/machine.js";
import type { RunLog } from "../world/run-log.js";
import type { Settings } from "../world/settings.js";
import { Site } from "../world/site.js";
import { CLUSTER, type Client, ifRefused, KV } from "./clients/client.js";

const ALL_KEYS = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };

export function siteOf(log: RunLog, dice: Dice, settings: Settings): Site {
  return new Site(log, dice, settings, {
    follow: () => {},
    backupDirectory: () => {
      throw new Error("this cluster saves no backups");
    },
  });
}

/** Resolves with whether the write was acknowledged. */
export async function putKey(client: Client, key: string, at: Machine): Promise<boolean> {
  const request = { key: bytesOfLatin1(key), value: bytesOfLatin1(key) };
  return (await client.call(KV.put, request, { at }).catch(ifRefused)) !== undefined;
}

/** A linearizable read of all keys; undefined if it is refused. */
export async function keysAt(client: Client, at: Machine): Promise<string[] | undefined> {
  const answer = await client.call(KV.range, ALL_KEYS, { at }).catch(ifRefused);
  return answer?.kvs.map(({ key }) => latin1OfBytes(key));
}

interface Replacement {
  readonly machine: Machine;
  /** The id that it has had so far. */
  readonly id: number;
  /** The member that is asked. */
  readonly at: Machine;
}

/** What `synod member replace` does. Resolves with whether it is done. */
export async function replaceMember(
  site: Site,
  client: Client,
  { machine, id, at }: Replacement,
): Promise<boolean> {
  const replaces = memberIdOf(site.clusterId!, id);
  const url = `http://${machine.address}`;
  const list = await client.call(CLUSTER.memberList, { linearizable: true }, { at }).catch(ifRefused);
  if (list === undefined) return false;
  if (list.members.some(({ ID, peerURLs }) => ID !== replaces && peerURLs.includes(url))) return true;
  await client
    .call(CLUSTER.memberAdd, { peerURLs: [url], name: machine.name, replaces }, { at })
    .catch(ifRefused);
  return false;
}
