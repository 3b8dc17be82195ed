// The real folder of a machine that keeps files, for one life of a replica. Between lives, the files are in memory.
import { randomUUID } from "node:crypto";
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { DurableState } from "../library/machine/machine.js";
import { checkMachine } from "../library/node/replica-options.js";
import type { MakeMachine, SomeMachine } from "./some-machine.js";

/** Contents by relative path; null for a folder, which comes before what is in it. */
export type Files = ReadonlyMap<string, Uint8Array | null>;

export const NO_FILES: Files = new Map();

/** A machine's life in virtual time. */
interface Life {
  hold<T>(work: Promise<T>): Promise<T>;
  watch(machine: SomeMachine, durable: DurableState): void;
}

/**
 * A test may end without closing its cluster. The machines are kept here, because Node.js ends the process if the
 * garbage collector finds an open file.
 */
const unremoved = new Map<MachineFolder, SomeMachine | null>();

function removeAll(): void {
  for (const folder of unremoved.keys()) folder.remove();
}

export class MachineFolder {
  readonly #path = join(tmpdir(), `synod-machine-${randomUUID()}`);
  readonly #files: Files;

  /** The folder is made, with these files, only if the machine asks for it. */
  constructor(files: Files) {
    this.#files = files;
  }

  #made(): string {
    if (this.isMade) return this.#path;
    if (unremoved.set(this, null).size === 1) process.on("exit", removeAll);
    mkdirSync(this.#path, { mode: 0o700 });
    for (const [name, content] of this.#files) {
      if (content === null) mkdirSync(join(this.#path, name));
      else writeFileSync(join(this.#path, name), content);
    }
    return this.#path;
  }

  /** Whether it exists on the real disk. */
  get isMade(): boolean {
    return unremoved.has(this);
  }

  /** Opens a machine as `createReplica` does. */
  async open(make: MakeMachine, tell: (fault: string) => void, life?: Life): Promise<SomeMachine> {
    const finish = async (made: ReturnType<MakeMachine>) => {
      const machine = await made;
      checkMachine(machine);
      await machine.durable?.openIn?.({ dataDir: this.#made(), mustSync: false, tell });
      if (this.isMade) unremoved.set(this, machine);
      if (machine.durable !== undefined) life?.watch(machine, machine.durable);
      return machine;
    };
    const hold = (work: Promise<SomeMachine>) => life?.hold(work) ?? work;
    if (make.length > 0) return hold(finish(make(this.#made(), tell)));
    const machine = await (make as () => ReturnType<MakeMachine>)();
    checkMachine(machine);
    if (machine.durable === undefined) return machine;
    if (machine.durable.openIn !== undefined) return hold(finish(machine));
    throw new TypeError(
      "a durable machine must keep its files in the folder that it is given: use machine: (dataDir) => ..., or implement durable.openIn",
    );
  }

  /** What is in the folder now. */
  read(): Files {
    const files = new Map<string, Uint8Array | null>();
    const readIn = (folder: string): void => {
      for (const entry of readdirSync(join(this.#path, folder), { withFileTypes: true })) {
        const name = join(folder, entry.name);
        if (entry.isFile()) files.set(name, readFileSync(join(this.#path, name)));
        if (!entry.isDirectory()) continue;
        files.set(name, null);
        readIn(name);
      }
    };
    readIn("");
    return files;
  }

  remove(): void {
    if (!unremoved.delete(this)) return;
    if (unremoved.size === 0) process.off("exit", removeAll);
    rmSync(this.#path, { recursive: true, force: true });
  }
}

/** Makes a machine outside of any cluster, for as long as `use` runs. */
export async function withMachine<T>(
  make: MakeMachine,
  use: (machine: SomeMachine) => Promise<T>,
): Promise<T> {
  const folder = new MachineFolder(NO_FILES);
  try {
    const machine = await folder.open(make, () => {});
    try {
      return await use(machine);
    } finally {
      await machine.durable?.close();
    }
  } finally {
    folder.remove();
  }
}
