// A change of some permissions gives what it would give for the whole list, as in release 0.3.0.
import assert from "node:assert/strict";
import { test } from "node:test";
import { SEED } from "../../../../test/support/seeded.js";
import { bytesEqual, compareBytes } from "../../../base/bytes.js";
import { Random } from "../../../base/random.js";
import type { Permission } from "../../../transport/proto/gen/permission.js";
import { bytesOfPermissions, changedAt } from "./permission-list.js";

test("the order and the bytes are the same, also if the role was not sorted at first", () => {
  const random = new Random(SEED);
  const below = (count: number) => Math.floor(count * random.next());
  const some = (): Permission => ({
    permType: 0,
    key: Uint8Array.of(below(6)),
    rangeEnd: new Uint8Array(70 * below(3)),
  });
  for (let round = 0; round < 30; round += 1) {
    let permissions: readonly Permission[] = Array.from({ length: below(5) }, some);
    for (let i = 0; i < 20; i += 1) {
      const one = some();
      const isGrant = below(3) > 0;
      const change = (all: readonly Permission[]) =>
        isGrant
          ? [...all, one].sort((a, b) => compareBytes(a.key, b.key))
          : all.filter(
              ({ key, rangeEnd }) => !bytesEqual(key, one.key) || !bytesEqual(rangeEnd, one.rangeEnd),
            );
      const expected = change(permissions);
      permissions = changedAt(permissions, one.key, change);
      assert.deepEqual(permissions, expected);
      assert.ok(bytesEqual(bytesOfPermissions(permissions), bytesOfPermissions(expected)));
    }
  }
});
