// Nobody gains access when a list is dropped, by the access check of POSIX.1e.
import assert from "node:assert/strict";
import { test } from "node:test";
import { fc } from "../../../test/support/seeded.js";
import { modeWithout } from "./access-lists.js";

const OWNING_GROUP = 0;
const bits = fc.nat(7);
const named = fc.dictionary(fc.constantFrom("1", "2", "3"), bits);

function encoded(entries: [tag: number, permissions: number, id?: string][]): Buffer {
  const bytes = Buffer.alloc(4 + 8 * entries.length);
  entries.forEach(([tag, permissions, id], i) => {
    bytes.writeUInt16LE(tag, 4 + 8 * i);
    bytes.writeUInt16LE(permissions, 6 + 8 * i);
    bytes.writeInt32LE(Number(id ?? -1), 8 + 8 * i);
  });
  return bytes;
}

test("no user has a permission without the list that they lacked with it", async () => {
  const list = fc.record({ users: named, groups: named, group: bits, mask: bits, others: bits });
  const caller = fc.record({
    uid: fc.constantFrom("1", "2", "4"),
    gids: fc.subarray([OWNING_GROUP, 1, 2, 3]),
  });
  await fc.assert(
    fc.property(list, caller, (drawn, { uid, gids }) => {
      const { group, mask, others } = drawn;
      const users: Record<string, number> = drawn.users;
      const groups: Record<string, number> = drawn.groups;
      const of = (tag: number, all: Record<string, number>) =>
        Object.entries(all).map(([id, permissions]): [number, number, string] => [tag, permissions, id]);
      const bytes = encoded([
        [1, 7],
        ...of(2, users),
        [4, group],
        ...of(8, groups),
        [16, mask],
        [32, others],
      ]);
      const matching = gids.flatMap((gid) => (gid === OWNING_GROUP ? group : groups[gid]) ?? []);
      const byGroups = matching.length === 0 ? others : mask & matching.reduce((all, each) => all | each);
      const before = users[uid] === undefined ? byGroups : users[uid] & mask;
      const mode = modeWithout(bytes, 0o100700 | (mask << 3) | others);
      const after = (gids.includes(OWNING_GROUP) ? mode >> 3 : mode) & 7;
      assert.deepEqual([after & ~before, mode & ~0o77], [0, 0o100700]);
    }),
    { numRuns: 3000 },
  );
});

test("the group keeps what the list has given it", () => {
  assert.equal(
    modeWithout(
      encoded([
        [1, 6],
        [2, 6, "1"],
        [4, 4],
        [16, 6],
        [32, 4],
      ]),
      0o664,
    ),
    0o644,
  );
});
