// Backups and imported files that are only in memory, and how a machine is restored from one.
import { createHash } from "node:crypto";
import type { StateMachine } from "../../src/library/machine/machine.js";
import { type RestoreSource, restore } from "../../src/library/replica/startup/restoring.js";
import { defaultConfig } from "../../src/paxos/cluster/genesis.js";
import { ProcessLife } from "../../src/testing/virtual/process-life.js";
import { type Machine, TOKEN } from "./machine.js";
import type { Site } from "./site.js";

/** No multiple of a block. */
const CHUNK_BYTES = 10_000;

/** `state` is what a machine's `snapshot` has given after `slot`. */
export function sourceOf(state: Uint8Array, slot: number): RestoreSource {
  return {
    path: "backup",
    slot,
    sum: createHash("sha256").update(state).digest("hex"),
    check: async () => {},
    async *state() {
      for (let at = 0; at < state.length; at += CHUNK_BYTES) yield state.subarray(at, at + CHUNK_BYTES);
    },
  };
}

/** As `synod snapshot restore` does, this makes the directory of a cluster of one without starting it. */
export async function restoreOffline<C, R, Q, A>(
  { log, dice }: Site,
  machine: Machine,
  backup: RestoreSource,
  openMachine: () => Promise<StateMachine<C, R, Q, A>>,
): Promise<void> {
  const life = new ProcessLife(log.queue);
  const cluster = defaultConfig(TOKEN, [{ id: 1, name: machine.name, address: machine.address }]);
  const options = { id: 1, cluster, now: life.wallNow(), randomHex: dice.hex, openMachine };
  machine.tell(`* restores ${backup.path}`);
  const restored = await restore(machine.disk.view(life), backup, options);
  await restored?.durable?.close();
}
