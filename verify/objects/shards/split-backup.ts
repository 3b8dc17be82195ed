// A backup that has been split for some number of shards. Its real files are read once and beforehand, because nodes
// that read them in virtual time would make the runs of a seed differ.
import { readFile } from "node:fs/promises";
import { withBackup } from "../../../src/library/node/embedded-storage.js";
import { NodeClock } from "../../../src/library/node/node-clock.js";
import { type RestoreSource, restore } from "../../../src/library/replica/startup/restoring.js";
import type { Disk } from "../../../src/library/wal/disk.js";
import { objectMachine } from "../../../src/objects/object-machine.js";
import { placementGroupSource } from "../../../src/objects/shards/backups/restoring.js";
import { partOf } from "../../../src/objects/shards/host/copy-backups.js";
import type { ObjectStore } from "../../../src/objects/store/store.js";
import type { ClusterConfig } from "../../../src/paxos/cluster/genesis.js";
import { driver } from "../../../src/sqlite/machines-for-tests.js";
import { withMachine } from "../../../src/testing/machine-folder.js";
import type { SomeMachine } from "../../../src/testing/some-machine.js";
import type { Site } from "../../world/site.js";
import { offlineProgram } from "../program.js";

export interface SplitBackup {
  /** What the placement group restores. */
  readonly placement: RestoreSource;
  /** By shard: the file of its database. */
  readonly parts: readonly Uint8Array[];
  /** What the restore has reported. */
  readonly faults: readonly string[];
}

function newMachine(): ReturnType<typeof objectMachine> {
  return objectMachine({ objects: offlineProgram(), driver });
}

async function* only(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  yield bytes.slice();
}

/** Splits the file as the first nodes of a new cluster do. */
export async function split(path: string, dataDir: string, shards: number): Promise<SplitBackup> {
  const faults: string[] = [];
  const options = {
    dataDir,
    shards,
    driver,
    clock: new NodeClock(),
    entries: newMachine().objects.ownEntries,
    hub: { warn: ({ text }: { text: string }) => void faults.push(text) },
  };
  const placement = await withBackup(path, async (backup) => {
    const source = placementGroupSource(backup, options);
    await source.check();
    return { ...source, check: async () => {} };
  });
  const parts: Uint8Array[] = [];
  for (let shard = 0; shard < shards; shard += 1)
    parts.push(Uint8Array.from(await readFile(partOf(dataDir, shard, shards))));
  return { placement, parts, faults };
}

/** Opens a part as a copy does, for as long as `use` runs. */
export async function withPart(part: Uint8Array, use: (store: ObjectStore) => void): Promise<void> {
  const machine = newMachine();
  await withMachine(
    () => machine as SomeMachine,
    async () => {
      await machine.restore(only(part));
      use(machine.objects.store);
    },
  );
}

/** What a copy restores in place of the file that it was `given`. Only a founder is given one. */
export function partSource(
  backup: SplitBackup | null,
  shard: number,
  given: object | null,
): RestoreSource | null {
  if (backup === null || given === null) return null;
  return { ...(given as RestoreSource), check: async () => {}, state: () => only(backup.parts[shard]!) };
}

interface Restorer {
  readonly id: number;
  readonly cluster: ClusterConfig;
  readonly site: Site;
  /** Opens the state machine. */
  open(): Promise<unknown>;
}

/** The library's restore, on a simulated disk. Resolves with false if an earlier start has completed it. */
export async function restoreInto(
  disk: Disk,
  source: RestoreSource,
  { id, cluster, site, open }: Restorer,
): Promise<boolean> {
  const now = site.log.time.wallNow();
  const openMachine = open as () => Promise<SomeMachine>;
  const randomHex = site.dice.fork("restored ids").hex;
  return (await restore(disk, source, { id, cluster, now, randomHex, openMachine })) !== null;
}
