// The rights of small and large roles together, against a look at each key.
import assert from "node:assert/strict";
import { test } from "node:test";
import { SEED } from "../../../../test/support/seeded.js";
import { Random } from "../../../base/random.js";
import { Permission_Type as Type } from "../../../transport/proto/gen/permission.js";
import { boundsOf } from "./bounds.js";
import { KeyRights } from "./rights.js";

const KEYS = 100;

test("a range is allowed if each of its keys is, by any role; an empty one if its start is", () => {
  const random = new Random(SEED);
  const below = (count: number) => Math.floor(count * random.next());
  const span = (least: number, most: number) => {
    const start = 1 + below(KEYS);
    return {
      key: Uint8Array.of(start),
      rangeEnd: Uint8Array.of(start > 97 ? 0 : start + least + below(most)),
    };
  };
  const seen = new Set<boolean>();
  for (let round = 0; round < 100; round += 1) {
    const permission = () => ({ ...span(1, 5), permType: below(4) === 0 ? Type.WRITE : Type.READWRITE });
    const roles = Array.from({ length: below(6) }, () => Array.from({ length: below(40) }, permission));
    const readable = roles.flat().filter(({ permType }) => permType !== Type.WRITE);
    const mayRead = (at: number) =>
      readable.some(({ key, rangeEnd }) => key[0]! <= at && at < (rangeEnd[0] || 256));
    const rights = new KeyRights(roles);
    for (let i = 0; i < 50; i += 1) {
      const { key, rangeEnd } = span(0, 15);
      const length = Math.max(1, (rangeEnd[0] || 256) - key[0]!);
      const expected = Array.from({ length }, (_, at) => key[0]! + at).every(mayRead);
      assert.equal(rights.allows("read", boundsOf(key, rangeEnd)), expected);
      seen.add(expected);
    }
  }
  assert.equal(seen.size, 2);
});
