// The operations on names. The kernel has checked permissions and types, and that no directory moves into itself.
import type { Batch } from "../store/batch.js";
import {
  type Entry,
  type Inode,
  isDirectory,
  MAX_INODE,
  MAX_NAME_BYTES,
  Mode,
  newInode,
  typeOf,
} from "../store/records.js";
import type { Context } from "./context.js";
import { FileError } from "./file-error.js";
import type { Sweeper } from "./sweeper.js";

export interface Place {
  readonly directory: number;
  /** Each character stands for one byte. */
  readonly name: string;
}

export type NewFile = Pick<Inode, "mode" | "uid" | "gid"> & Partial<Pick<Inode, "device" | "target">>;

/** What a rename does if its new name is taken. */
export type IfTaken = "replace" | "refuse" | "exchange";

export class Directories {
  readonly #context: Context;
  readonly #sweeper: Sweeper;

  constructor(context: Context, sweeper: Sweeper) {
    this.#context = context;
    this.#sweeper = sweeper;
  }

  /** Like `create` and `link`, it counts as one lookup, which the kernel has to `forget`. */
  lookUp(place: Place): Promise<Inode | null> {
    return this.#context.inLine(async () => {
      const inode = await this.#inodeAt(place);
      if (inode !== null) this.#sweeper.noteLookup(inode.id);
      return inode;
    });
  }

  /** The directory itself, and some of its entries below `position`. There are none only at the end. */
  list(
    id: number,
    position: number,
    limit: number,
  ): Promise<{ readonly directory: Inode; readonly entries: Entry[] }> {
    const { view } = this.#context;
    return this.#context.inLine(async () => ({
      directory: await view.inode(id),
      entries: await view.entriesBelow(id, position, limit),
    }));
  }

  create(place: Place, { mode, uid, gid, device = 0, target = null }: NewFile): Promise<Inode> {
    const { committer } = this.#context;
    return this.#context.changing(async () => {
      const directory = await this.#directoryWithout(place);
      if (committer.lastInode === MAX_INODE) throw new FileError("ENOSPC");
      const passesGroupOn = (directory.mode & Mode.setGid) !== 0;
      const owner = {
        mode: passesGroupOn && isDirectory({ mode }) ? mode | Mode.setGid : mode,
        uid,
        gid: passesGroupOn ? directory.gid : gid,
      };
      committer.lastInode += 1;
      const inode = newInode(committer.lastInode, owner, this.#context.now());
      return this.#addName(directory, place.name, { ...inode, device, target, size: target?.length ?? 0 });
    });
  }

  link(id: number, place: Place): Promise<Inode> {
    return this.#context.changing(async () => {
      const directory = await this.#directoryWithout(place);
      const inode = await this.#context.view.inode(id);
      if (inode.links === 0) throw new FileError("ENOENT");
      return this.#addName(directory, place.name, inode);
    });
  }

  /** Removes a file or an empty directory. */
  remove(place: Place): Promise<void> {
    return this.#context.changing(async () => {
      const directory = await this.#context.view.inode(place.directory);
      const inode = await this.#inodeAt(place);
      if (inode === null) throw new FileError("ENOENT");
      checkRemovable(inode);
      this.#edit([directory, inode], (edit) => this.#unlink(edit, place, inode.id));
    });
  }

  rename(from: Place, to: Place, ifTaken: IfTaken): Promise<void> {
    const { view } = this.#context;
    return this.#context.changing(async () => {
      const directories = [await view.inode(from.directory), await view.inode(to.directory)];
      const source = await this.#entryAt(from);
      const target = await this.#entryAt(to);
      const moved = source && (await view.inode(source.inode));
      const other = target && (await view.inode(target.inode));
      if (moved === null || (other === null && ifTaken === "exchange")) throw new FileError("ENOENT");
      if (other !== null && ifTaken === "refuse") throw new FileError("EEXIST");
      if (other?.id === moved.id) return;
      if (other !== null && ifTaken === "replace") checkRemovable(other);
      this.#edit([...directories, moved, ...(other === null ? [] : [other])], (edit) => {
        edit.detach(from, moved.id);
        if (other !== null && ifTaken === "exchange") {
          edit.detach(to, other.id);
          edit.attach(from, other.id, source!.position);
        } else if (other !== null) this.#unlink(edit, to, other.id);
        edit.attach(to, moved.id, target?.position);
      });
    });
  }

  #entryAt({ directory, name }: Place): Promise<Entry | null> {
    if (name.length > MAX_NAME_BYTES) throw new FileError("ENAMETOOLONG");
    return this.#context.view.entry(directory, name);
  }

  async #inodeAt(place: Place): Promise<Inode | null> {
    const entry = await this.#entryAt(place);
    return entry && this.#context.view.inode(entry.inode);
  }

  /** The directory in which `place` is to get an entry. */
  async #directoryWithout(place: Place): Promise<Inode> {
    const directory = await this.#context.view.inode(place.directory);
    if ((await this.#inodeAt(place)) !== null) throw new FileError("EEXIST");
    this.#context.checkRoom(place.name.length);
    return directory;
  }

  #addName(directory: Inode, name: string, inode: Inode): Inode {
    this.#sweeper.noteLookup(inode.id);
    return this.#edit([directory, inode], (edit) => edit.attach({ directory: directory.id, name }, inode.id));
  }

  #unlink(edit: NameEdit, place: Place, id: number): void {
    const inode = edit.detach(place, id);
    // A directory also loses its link to itself.
    if (isDirectory(inode)) edit.update(id, () => ({ links: 0 }));
    if (isDirectory(inode) || inode.links === 0) this.#sweeper.noteUnlinked(id);
  }

  #edit<T>(inodes: readonly Inode[], make: (edit: NameEdit) => T): T {
    const now = this.#context.now();
    return this.#context.committer.change((batch) => make(new NameEdit(batch, inodes, now)));
  }
}

function checkRemovable(inode: Inode): void {
  if (isDirectory(inode) && inode.size > 0) throw new FileError("ENOTEMPTY");
}

/** The changes of one operation to entries, and to the counts and times of the inodes that it has read. */
class NameEdit {
  readonly #batch: Batch;
  readonly #inodes: Map<number, Inode>;
  readonly #now: bigint;

  constructor(batch: Batch, inodes: readonly Inode[], now: bigint) {
    this.#batch = batch;
    this.#inodes = new Map(inodes.map((inode) => [inode.id, inode]));
    this.#now = now;
  }

  /** `kept` is the position of a name that has had another inode until now. */
  attach({ directory, name }: Place, id: number, kept?: number): Inode {
    const inode = this.#count(directory, id, 1);
    const position =
      kept ?? this.update(directory, ({ lastPosition }) => ({ lastPosition: lastPosition + 1 })).lastPosition;
    this.#batch.setEntry(directory, name, { name, inode: id, type: typeOf(inode), position });
    return isDirectory(inode) ? this.update(id, () => ({ parent: directory })) : inode;
  }

  detach({ directory, name }: Place, id: number): Inode {
    this.#batch.setEntry(directory, name, null);
    return this.#count(directory, id, -1);
  }

  update(id: number, change: (inode: Inode) => Partial<Inode>): Inode {
    const before = this.#inodes.get(id)!;
    const inode = { ...before, ctime: this.#now, ...change(before) };
    this.#inodes.set(id, inode);
    this.#batch.setInode(id, inode);
    return inode;
  }

  #count(directory: number, id: number, step: 1 | -1): Inode {
    const inode = this.update(id, ({ links }) => ({ links: links + step }));
    // A directory is linked from each of its subdirectories, as "..".
    const linkStep = isDirectory(inode) ? step : 0;
    this.update(directory, ({ size, links }) => ({
      size: size + step,
      links: links + linkStep,
      mtime: this.#now,
    }));
    return inode;
  }
}
