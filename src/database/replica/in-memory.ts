// `dataDir: ":memory:"`: one replica whose log and pages are in memory. Everything above the files runs as it does with
// a directory, so a test sees what production would.

import type { CheckedReplica, ReplicaStorage, StorageFile } from "../../library/for-products/replicas.js";
import type { Entry } from "../blocks/changes/entry.js";
import { MemoryFolder } from "../blocks/files/memory-folder.js";
import { PAGE_SIZES } from "../blocks/sizes.js";
import { type Inspection, inspect } from "../engine/inspection.js";
import type { WasmModule } from "../engine/wasm.js";
import { PageMachine } from "./pages/machine.js";

/** The log fills its files in advance, and no other replica will ask for old entries. */
const LOG_SIZES = { segmentBytes: 256 << 10, tailBytes: 256 << 10 };

type Parts = Pick<CheckedReplica<Entry, boolean, never, never>, "own" | "dataDir" | "storage" | "machine">;

export function partsInMemory(module: WasmModule): Parts {
  const folder = new MemoryFolder();
  // No worker can reach these files.
  const inspecting = (kind: Inspection) => async (name: string) =>
    inspect(kind, module, folder.contentOf(name), folder);
  const machine = new PageMachine({
    openDisk: async () => folder,
    sizes: PAGE_SIZES,
    inspector: { adopt: inspecting("adopt"), check: inspecting("check") },
  });
  return { own: { ...LOG_SIZES, leadsAtOnce: true }, dataDir: "", storage: storageInMemory(), machine };
}

export function storageInMemory(): ReplicaStorage {
  const folder = new MemoryFolder();
  const expect = async (name: string, exists: boolean): Promise<void> => {
    if ((await folder.list()).includes(name) !== exists)
      throw new Error(`the file ${name} ${exists ? "does not exist" : "exists already"}`);
  };
  const open = async (name: string): Promise<StorageFile> => {
    const file = await folder.open(name);
    return {
      ...file,
      async read(position, length) {
        const bytes = new Uint8Array(length);
        return bytes.subarray(0, file.read(position, bytes));
      },
    };
  };
  return {
    list: () => folder.list(),
    create: (name) => expect(name, false).then(() => open(name)),
    open: (name) => expect(name, true).then(() => open(name)),
    rename: (from, to) => folder.rename(from, to),
    remove: (name) => expect(name, true).then(() => folder.remove(name)),
    sync: () => folder.syncDirectory(),
  };
}
