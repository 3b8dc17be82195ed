// A B+ tree from keys, as latin1 strings, to the numbers of their entries in the index. Every node knows how many of
// the keys below it are live, that is, not deleted, so that counting a range takes logarithmic time.

/** A node with more keys is split. Two neighbours that have half as many together are joined. */
const MAX_KEYS = 64;
/** Nodes that are built from sorted keys have some room left. */
const LOADED_KEYS = 56;

/** No such key. */
export const NO_KEY = -1;

class Node {
  /** In a leaf: its keys. Otherwise for each child a key that is not above those in it; the first does not count. */
  keys: string[];
  /** Only one of the two has elements: as many as there are keys. */
  ids: number[];
  children: Node[];
  live = 0;

  constructor(keys: string[], ids: number[], children: Node[]) {
    this.keys = keys;
    this.ids = ids;
    this.children = children;
  }

  get isLeaf(): boolean {
    return this.children.length === 0;
  }

  /** The number of keys in this leaf that are below `key`. */
  below(key: string): number {
    const { keys } = this;
    let low = 0;
    let high = keys.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (keys[middle]! < key) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** The position of the child to which `key` belongs. */
  childFor(key: string): number {
    const { keys } = this;
    let low = 1;
    let high = keys.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (key < keys[middle]!) high = middle;
      else low = middle + 1;
    }
    return low - 1;
  }
}

export type VisitEntry = (key: string, id: number) => boolean;

export class KeyTree {
  readonly #isLive: (id: number) => boolean;
  #root = new Node([], [], []);
  size = 0;

  /** When the answer of `isLive` changes for a key in the tree, `addLive` must be called. */
  constructor(isLive: (id: number) => boolean) {
    this.#isLive = isLive;
  }

  /** Fills an empty tree. The keys are strictly ascending. */
  load(keys: readonly string[], ids: readonly number[]): void {
    let nodes = inGroups(keys.length, (from, to) => new Node(keys.slice(from, to), ids.slice(from, to), []));
    for (const leaf of nodes) leaf.live = this.#liveIn(leaf, leaf.keys.length);
    while (nodes.length > 1) {
      const children = nodes;
      nodes = inGroups(children.length, (from, to) => this.#parentOf(children.slice(from, to)));
    }
    this.#root = nodes[0] ?? this.#root;
    this.size = keys.length;
  }

  get(key: string): number {
    let node = this.#root;
    while (!node.isLeaf) node = node.children[node.childFor(key)]!;
    const at = node.below(key);
    return at < node.keys.length && node.keys[at] === key ? node.ids[at]! : NO_KEY;
  }

  /** The key must not be in the tree. */
  add(key: string, id: number): void {
    const right = this.#add(this.#root, key, id, this.#isLive(id) ? 1 : 0);
    if (right !== null) this.#root = this.#parentOf([this.#root, right]);
    this.size += 1;
  }

  /** Returns the node's upper half, if it had to be split. */
  #add(node: Node, key: string, id: number, live: number): Node | null {
    node.live += live;
    if (node.isLeaf) {
      const at = node.below(key);
      insert(node.keys, at, key);
      insert(node.ids, at, id);
    } else {
      const at = node.childFor(key);
      const right = this.#add(node.children[at]!, key, id, live);
      if (right === null) return null;
      insert(node.keys, at + 1, right.keys[0]!);
      insert(node.children, at + 1, right);
    }
    return node.keys.length > MAX_KEYS ? this.#split(node) : null;
  }

  #split(node: Node): Node {
    const half = MAX_KEYS / 2;
    const right = new Node(node.keys.slice(half), node.ids.slice(half), node.children.slice(half));
    right.live = this.#liveIn(right, right.keys.length);
    // Copies, because an array that is cut off keeps its memory.
    node.keys = node.keys.slice(0, half);
    node.ids = node.ids.slice(0, half);
    node.children = node.children.slice(0, half);
    node.live -= right.live;
    return right;
  }

  /** Removes a key that is in the tree and is not live. */
  remove(key: string): void {
    remove(this.#root, key);
    while (this.#root.children.length === 1) this.#root = this.#root.children[0]!;
    this.size -= 1;
  }

  /** To be called with 1 when a key has become live, and with -1 when it has been deleted. */
  addLive(key: string, change: 1 | -1): void {
    let node = this.#root;
    for (; !node.isLeaf; node = node.children[node.childFor(key)]!) node.live += change;
    node.live += change;
  }

  /** The number of live keys below `end` (null: no end). */
  liveBelow(end: string | null): number {
    if (end === null) return this.#root.live;
    let count = 0;
    let node = this.#root;
    while (!node.isLeaf) {
      const at = node.childFor(end);
      count += this.#liveIn(node, at);
      node = node.children[at]!;
    }
    return count + this.#liveIn(node, node.below(end));
  }

  /**
   * Visits keys in order, from `start` up to but not including `end` (null: no end), until `visit` returns false. It
   * must not add or remove keys.
   */
  visit(start: string, end: string | null, visit: VisitEntry): void {
    if (end === null || start < end) visitIn(this.#root, start, end, visit);
  }

  /** Counts among the node's first `length` keys or children. */
  #liveIn(node: Node, length: number): number {
    let count = 0;
    if (node.isLeaf) for (let i = 0; i < length; i += 1) count += this.#isLive(node.ids[i]!) ? 1 : 0;
    else for (let i = 0; i < length; i += 1) count += node.children[i]!.live;
    return count;
  }

  #parentOf(children: Node[]): Node {
    const keys = children.map((child) => child.keys[0]!);
    const parent = new Node(keys, [], children);
    parent.live = this.#liveIn(parent, children.length);
    return parent;
  }
}

function inGroups(count: number, make: (from: number, to: number) => Node): Node[] {
  const nodes: Node[] = [];
  for (let at = 0; at < count; at += LOADED_KEYS) nodes.push(make(at, at + LOADED_KEYS));
  return nodes;
}

/** Faster than `splice`, which also creates an array. */
function insert<T>(array: T[], at: number, element: T): void {
  array.push(element);
  for (let i = array.length - 1; i > at; i -= 1) array[i] = array[i - 1]!;
  array[at] = element;
}

/** A node that has lost its last key is removed from its parent. */
function remove(node: Node, key: string): void {
  const { keys, children } = node;
  if (node.isLeaf) {
    const at = node.below(key);
    keys.splice(at, 1);
    node.ids.splice(at, 1);
    return;
  }
  const at = node.childFor(key);
  remove(children[at]!, key);
  if (children[at]!.keys.length === 0) {
    keys.splice(at, 1);
    children.splice(at, 1);
  } else if (!join(node, at)) join(node, at + 1);
}

/** Joins a child with the one before it, if both are there and small. Returns whether it did. */
function join({ keys, children }: Node, at: number): boolean {
  if (at === 0 || at === children.length) return false;
  const left = children[at - 1]!;
  const right = children[at]!;
  if (left.keys.length + right.keys.length > MAX_KEYS / 2) return false;
  if (!right.isLeaf) right.keys[0] = keys[at]!;
  left.keys.push(...right.keys);
  left.ids.push(...right.ids);
  left.children.push(...right.children);
  left.live += right.live;
  keys.splice(at, 1);
  children.splice(at, 1);
  return true;
}

/** A bound that is null does not cut this node, so no key is compared with it. Returns whether to go on. */
function visitIn(node: Node, start: string | null, end: string | null, visit: VisitEntry): boolean {
  if (node.isLeaf) {
    const { keys, ids } = node;
    const to = end === null ? keys.length : node.below(end);
    for (let at = start === null ? 0 : node.below(start); at < to; at += 1) {
      if (!visit(keys[at]!, ids[at]!)) return false;
    }
    return true;
  }
  const first = start === null ? 0 : node.childFor(start);
  const last = end === null ? node.keys.length - 1 : node.childFor(end);
  for (let at = first; at <= last; at += 1) {
    if (!visitIn(node.children[at]!, at === first ? start : null, at === last ? end : null, visit))
      return false;
  }
  return true;
}
