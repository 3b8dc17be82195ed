// Finds the ranges that contain a key without looking at all of them: a search tree in the order of the ranges' starts,
// in which every node also knows the furthest end below it. A treap: random priorities keep it balanced.
import { assert } from "../../../base/assert.js";

/** Start and end of a range of keys; `end` null: no end. */
export interface KeyRange {
  readonly start: string;
  readonly end: string | null;
}

interface Node<T extends KeyRange> {
  readonly range: T;
  readonly priority: number;
  left: Node<T> | null;
  right: Node<T> | null;
  /** The furthest end of this node and those below it. */
  furthest: string | null;
}

export class RangeTree<T extends KeyRange> {
  #root: Node<T> | null = null;
  #seed = 1;

  /** There must not be another range with the same start and end. */
  add(range: T): void {
    const { start, end } = range;
    // A linear congruential generator is random enough, and the same on each run.
    this.#seed = (Math.imul(this.#seed, 1_664_525) + 1_013_904_223) >>> 0;
    const node: Node<T> = { range, priority: this.#seed, left: null, right: null, furthest: end };
    this.#root = insert(this.#root, node, start, end);
  }

  /** The range must be in the tree. */
  delete(range: T): void {
    this.#root = remove(this.#root, range);
  }

  /** Calls `visit` for each range that contains the key. */
  forEachAround(key: string, visit: (range: T) => void): void {
    visitAround(this.#root, key, visit);
  }
}

function visitAround<T extends KeyRange>(node: Node<T> | null, key: string, visit: (range: T) => void): void {
  if (node === null || !isBefore(key, node.furthest)) return;
  visitAround(node.left, key, visit);
  if (key < node.range.start) return;
  if (isBefore(key, node.range.end)) visit(node.range);
  visitAround(node.right, key, visit);
}

function isBefore(key: string, end: string | null): boolean {
  return end === null || key < end;
}

function insert<T extends KeyRange>(
  root: Node<T> | null,
  node: Node<T>,
  start: string,
  end: string | null,
): Node<T> {
  if (root === null) return node;
  if (node.priority > root.priority) {
    [node.left, node.right] = split(root, start, end);
    return updated(node);
  }
  if (isAfter(root.range, start, end)) root.left = insert(root.left, node, start, end);
  else root.right = insert(root.right, node, start, end);
  return updated(root);
}

/** Returns the nodes before the given range, and those after it. */
function split<T extends KeyRange>(
  root: Node<T> | null,
  start: string,
  end: string | null,
): [Node<T> | null, Node<T> | null] {
  if (root === null) return [null, null];
  if (isAfter(root.range, start, end)) {
    const [before, after] = split(root.left, start, end);
    root.left = after;
    return [before, updated(root)];
  }
  const [before, after] = split(root.right, start, end);
  root.right = before;
  return [updated(root), after];
}

function remove<T extends KeyRange>(root: Node<T> | null, range: T): Node<T> | null {
  assert(root !== null, "a range that is deleted is in the tree");
  if (root.range === range) return merge(root.left, root.right);
  if (isAfter(root.range, range.start, range.end)) root.left = remove(root.left, range);
  else root.right = remove(root.right, range);
  return updated(root);
}

function merge<T extends KeyRange>(before: Node<T> | null, after: Node<T> | null): Node<T> | null {
  if (before === null) return after;
  if (after === null) return before;
  if (before.priority > after.priority) {
    before.right = merge(before.right, after);
    return updated(before);
  }
  after.left = merge(before, after.left);
  return updated(after);
}

/** The order of the tree: by start, then by end. */
function isAfter(range: KeyRange, start: string, end: string | null): boolean {
  if (range.start !== start) return range.start > start;
  if (range.end === end) return false;
  return end !== null && (range.end === null || range.end > end);
}

function updated<T extends KeyRange>(node: Node<T>): Node<T> {
  let furthest = node.range.end;
  for (const below of [node.left, node.right]) {
    if (furthest === null || below === null) continue;
    if (below.furthest === null || below.furthest > furthest) furthest = below.furthest;
  }
  node.furthest = furthest;
  return node;
}
