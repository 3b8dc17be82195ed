// The linked list, compared with a Set.
import assert from "node:assert/strict";
import { test } from "node:test";
import { fc } from "../../test/support/seeded.js";
import { type Linked, LinkedList } from "./linked-list.js";

interface Entry extends Linked<Entry> {
  readonly id: number;
}

test("it keeps the order of a Set, also if a loop deletes the entry that it has got", async () => {
  const step = fc.oneof(fc.nat(7), fc.array(fc.nat(7)));
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 60, size: "max" }), (steps) => {
      const entries = Array.from({ length: 8 }, (_, id): Entry => ({ id, previous: null, next: null }));
      const list = new LinkedList<Entry>();
      const ids = new Set<number>();
      for (const step of steps) {
        if (Array.isArray(step)) {
          for (const entry of list) if (step.includes(entry.id)) list.delete(entry);
          for (const id of step) ids.delete(id);
        } else if (ids.delete(step)) list.delete(entries[step]!);
        else {
          list.push(entries[step]!);
          ids.add(step);
        }
        assert.deepEqual([list.size, ...Array.from(list, ({ id }) => id)], [ids.size, ...ids]);
      }
    }),
  );
});
