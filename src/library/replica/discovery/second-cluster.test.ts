// Which lists show that a process of another cluster is on this member's machines (G13).
import assert from "node:assert/strict";
import { test } from "node:test";
import { sharesList } from "./second-cluster.js";

const card = (address: string, listed: string) => ({ address, listed: [...listed] }) as never;

test("an address that DNS still lists after it has gone to another site is no evidence of a rival", () => {
  assert.equal(sharesList(card("a", "abx"), card("x", "xyz")), false);
  assert.equal(sharesList(card("x", "xyz"), card("a", "abx")), false);
});

test("the same list, an overlapping one and a common seed are", () => {
  assert.equal(sharesList(card("a", "abc"), card("b", "abc")), true);
  assert.equal(sharesList(card("d", "dbc"), card("b", "abc")), true);
  assert.equal(sharesList(card("b", "a"), card("a", "a")), true);
  assert.equal(sharesList(card("a", "a"), card("b", "a")), true);
});

test("so are lists of only the others, and a list that an operator has cut down to its own member", () => {
  assert.equal(sharesList(card("a", "bc"), card("b", "ac")), true);
  assert.equal(sharesList(card("a", "b"), card("b", "a")), true);
  assert.equal(sharesList(card("a", "a"), card("b", "abc")), true);
  assert.equal(sharesList(card("b", "abc"), card("a", "a")), true);
});
