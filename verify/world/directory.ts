// A machine's data directory as a whole: its files, its store, and the folders into which a member sets them aside. A
// move is atomic, and a power failure may undo any that was not synced.

import type { DataDirectory } from "../../src/library/node/directory/set-aside.js";
import { STORE_NAME } from "../../src/library/node/directory/whole-directory.js";
import { isMemberFile } from "../../src/library/wal/member-files.js";
import { IDENTITY_NAME } from "../../src/library/wal/open-log.js";
import { MemoryMedium } from "../../src/server/kv/records/memory-record-store.js";
import type { ProcessLife } from "../../src/testing/virtual/process-life.js";
import type { Dice } from "../dice.js";
import type { SimDisk } from "../sim/world/disk.js";

const STEP_MS = 0.5;

interface Storage {
  readonly disk: SimDisk;
  medium: MemoryMedium;
}

/** The bytes of each file, and the store, by name. */
export type Folder = Map<string, Uint8Array | MemoryMedium>;

export class SimDirectory {
  readonly folders = new Map<string, Folder>();
  /** Called before each move and each sync. If it ends the process, that step does not happen. */
  onStep: () => void = () => {};
  readonly #machine: Storage;
  readonly #onMove: () => void;
  #unsynced: { readonly name: string; readonly folder: Folder }[] = [];

  constructor(machine: Storage, onMove: () => void) {
    this.#machine = machine;
    this.#onMove = onMove;
    machine.disk.onDirectorySync = () => {
      this.#unsynced = [];
    };
  }

  /** The directory as one process sees it. */
  view(life: ProcessLife): DataDirectory {
    const { disk } = this.#machine;
    const step = (change: () => Promise<void>): Promise<void> =>
      new Promise((resolve, reject) => {
        life.after(STEP_MS, () => {
          this.onStep();
          if (life.isAlive) change().then(resolve, reject);
        });
      });
    return {
      hasIdentity: async () => disk.memory.has(IDENTITY_NAME),
      files: () => disk.view(life),
      lock: async () => ({ release: async () => {} }),
      memberData: async () =>
        [...disk.memory.names().filter(isMemberFile), ...storesOf(this.#machine)].sort(),
      openFolder: async (name) => {
        const folder: Folder = this.folders.get(name) ?? new Map();
        this.folders.set(name, folder);
        return [...folder.keys()];
      },
      move: (name, folder) => step(() => this.#move(name, this.folders.get(folder)!)),
      syncMoves: () =>
        step(() => {
          this.#unsynced = [];
          return disk.memory.syncDirectory();
        }),
      pathOf: (folder) => folder,
    };
  }

  async #move(name: string, folder: Folder): Promise<void> {
    const machine = this.#machine;
    this.#onMove();
    this.#unsynced.push({ name, folder });
    if (name === STORE_NAME) {
      folder.set(name, machine.medium);
      machine.medium = new MemoryMedium();
    } else {
      folder.set(name, machine.disk.memory.bytesOf(name).slice());
      await machine.disk.memory.remove(name);
    }
  }

  /** To be called after the disk has decided which of its files are back. */
  onPowerFailure(dice: Dice): void {
    const machine = this.#machine;
    for (const { name, folder } of this.#unsynced.splice(0)) {
      const content = folder.get(name);
      const isUndone = content instanceof MemoryMedium ? dice.chance(0.5) : machine.disk.memory.has(name);
      if (!isUndone) continue;
      folder.delete(name);
      if (content instanceof MemoryMedium) machine.medium = content;
    }
  }
}

/** A machine always has a medium, but one without a commit stands for no store. */
export function storesOf({ medium }: Storage): string[] {
  return medium.head === undefined ? [] : [STORE_NAME];
}
