// What a cluster that starts from a backup inherits. Its model begins with the contents of the backup, which
// `BackupCheck` has compared with the model of the old cluster, so it is then checked like any other.

import type { Call } from "../model.js";
import type { Clients } from "../releases.js";
import type { Contents } from "./backup-check.js";
import type { ShardCluster } from "./shard-cluster.js";
import type { SplitBackup } from "./split-backup.js";

/** By then no clock is behind the time in the backup, whatever faults have done to the old cluster's clocks. */
const LATER_MS = 30_000;

export interface Saved {
  readonly backup: SplitBackup;
  readonly contents: Contents;
  /** When the backup was complete. */
  readonly at: number;
}

export interface Heritage extends Saved, Clients {
  /** The old cluster's last. */
  readonly release: number;
}

/** Call this before the first node is added. */
export async function inherit(cluster: ShardCluster, own: Clients, heritage: Heritage): Promise<void> {
  const { model, site } = cluster;
  const { objects, effects, messages, answered } = heritage.contents;
  await site.log.sleep(heritage.at + LATER_MS);
  for (const { type, key, state, alarms } of objects) model.inheritObject(type, key, state, alarms);
  for (const { name, id, ...address } of effects) model.inheritEffect(name, address, id);
  for (const message of messages) model.inheritMessage(message);
  if (messages.length > 0) cluster.reach("a cluster starts from a backup with messages");
  // A call whose result is in the backup must not run again. Any other is as if it had never been sent.
  const inherited = (call: Call): Call => {
    const { isAnswered: _, ...given } = call;
    const kept = answered.get(call);
    const executions = kept === undefined ? [] : [{ ...kept, position: 0 }];
    const copy = { ...given, executions, attempts: executions.length };
    model.calls.set(call.action.id, copy);
    return copy;
  };
  own.callers.continueFrom(heritage.callers, inherited);
  for (const [name, call] of heritage.causes.relays) {
    own.causes.relays.set(name, call && inherited(call));
    if (call !== null && effects.some((effect) => effect.name === name))
      cluster.reach("a cluster starts from a backup with an effect that calls an object");
  }
  cluster.reach("a cluster starts from a backup with another number of shards");
}
