// Which members `member shrink` removes, and in which order.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Member } from "../../../transport/proto/gen/rpc.js";
import { shrunk } from "./shrink-command.js";

function leaving(size: number, flags: Readonly<Record<string, Partial<Member>>>, asked = 1n): string[] {
  const members = Object.entries(flags).map(([name, more], i): Member => {
    return { ID: BigInt(i + 1), name, peerURLs: [], clientURLs: [], isLearner: false, replaces: 0n, ...more };
  });
  return shrunk(members, size, asked).leaving.map(({ name }) => name);
}

test("the highest numbers leave: those that are down first, and the one that is asked last", () => {
  const members = { "s-11": {}, "s-2": {}, "s-10": {}, "s-1": {}, "s-3": { isDisconnected: true } };
  assert.deepEqual(leaving(2, members), ["s-3", "s-10", "s-11"]);
  assert.deepEqual(leaving(5, members), []);
});

test("nothing is removed if a member that would stay cannot vote, or is a witness without two others", () => {
  const members = { a: { isWitness: true }, b: {}, c: {}, d: {} };
  assert.deepEqual(leaving(3, members), ["d"]);
  assert.throws(() => leaving(2, members), /a witness needs two other members/);
  assert.throws(
    () => leaving(3, { ...members, b: { isDisconnected: true } }),
    /member b would stay, but is down/,
  );
  assert.throws(
    () => leaving(3, { ...members, b: { isLearner: true } }),
    /member b would stay, but has no vote/,
  );
});
