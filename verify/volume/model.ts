// A plain model of a volume's files. A tree is never changed, so each stands for one state that the kernel has seen.
import { crc32 } from "../../src/base/crc32.js";
import { isDirectory, Mode } from "../../src/volume/store/records.js";

export interface Node {
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
  /** Null unless a program has set it, and nothing has moved it since. */
  readonly mtime: bigint | null;
  /** Of a file, or the target of a symbolic link. */
  readonly bytes: Uint8Array;
  readonly entries: ReadonlyMap<string, number>;
}

/** What `stat` and a read say about an inode. */
export interface Facts extends Omit<Node, "entries"> {
  readonly id: number;
  readonly links: number;
}

export const EMPTY = { mtime: null, bytes: new Uint8Array(0), entries: new Map<string, number>() };

export class Tree {
  /** By inode, including those that have lost their names. */
  readonly nodes: ReadonlyMap<number, Node>;

  constructor(nodes: ReadonlyMap<number, Node>) {
    this.nodes = nodes;
  }

  node(id: number): Node {
    return this.nodes.get(id)!;
  }

  with(id: number, changes: Partial<Node>): Tree {
    return new Tree(new Map(this.nodes).set(id, { ...this.node(id), ...changes }));
  }

  /** Without `id`, the name is removed. */
  withEntry(directory: number, name: string, id?: number): Tree {
    const entries = new Map(this.node(directory).entries);
    if (id === undefined) entries.delete(name);
    else entries.set(name, id);
    return this.with(directory, { entries, mtime: null });
  }

  withSize(id: number, size: number): Tree {
    const bytes = new Uint8Array(size);
    bytes.set(this.node(id).bytes.subarray(0, size));
    return this.with(id, { bytes, mtime: null });
  }

  withWrite(id: number, position: number, written: Uint8Array): Tree {
    const tree = this.withSize(id, Math.max(this.node(id).bytes.length, position + written.length));
    tree.node(id).bytes.set(written, position);
    return tree;
  }

  withZeros(id: number, from: number, to: number): Tree {
    return this.with(id, { bytes: Uint8Array.from(this.node(id).bytes).fill(0, from, to), mtime: null });
  }

  /** Each path from `id` on, with its inode. */
  paths(id: number, path = ""): [string, number][] {
    const below = [...this.node(id).entries].flatMap(([name, child]) => this.paths(child, `${path}/${name}`));
    return [[path, id], ...below];
  }

  factsOf(id: number, root: number): Facts {
    const { entries, ...node } = this.node(id);
    const names = this.paths(root).filter(([, each]) => each === id).length;
    const subdirectories = [...entries.values()].filter((child) => isDirectory(this.node(child))).length;
    return { ...node, id, links: isDirectory(node) && names > 0 ? 2 + subdirectories : names };
  }

  describe(root: number): string {
    return describe(this.paths(root).map(([path, id]) => [path, this.factsOf(id, root)]));
  }
}

/** Equal for two trees that no program could tell apart. */
export function describe(files: readonly (readonly [string, Facts])[]): string {
  return files
    .map(([path, facts]) => `${JSON.stringify(path)} ${describeFacts(facts)}`)
    .sort()
    .join("\n");
}

export function describeFacts({ id, mode, uid, gid, links, mtime, bytes }: Facts): string {
  const content = (mode & Mode.type) === Mode.directory ? "" : ` ${bytes.length} bytes ${crc32(bytes)}`;
  return `inode ${id} mode ${mode.toString(8)} owner ${uid}:${gid} links ${links} mtime ${mtime}${content}`;
}
