// A doubly linked list of objects that carry their own links. Unlike a Set, it neither hashes nor allocates, which
// matters for entries that come and go a million times a second. An object can be in one list at a time.

export interface Linked<Entry> {
  previous: Entry | null;
  next: Entry | null;
}

export class LinkedList<Entry extends Linked<Entry>> {
  first: Entry | null = null;
  #last: Entry | null = null;
  size = 0;

  push(entry: Entry): void {
    entry.previous = this.#last;
    if (this.#last === null) this.first = entry;
    else this.#last.next = entry;
    this.#last = entry;
    this.size += 1;
  }

  /** `entry` must be in this list. */
  delete(entry: Entry): void {
    const { previous, next } = entry;
    if (previous === null) this.first = next;
    else previous.next = next;
    if (next === null) this.#last = previous;
    else next.previous = previous;
    entry.previous = null;
    entry.next = null;
    this.size -= 1;
  }

  /** The loop may delete the entry that it has got, but no other. */
  *[Symbol.iterator](): Generator<Entry, void> {
    for (let entry = this.first; entry !== null;) {
      const { next } = entry;
      yield entry;
      entry = next;
    }
  }
}
