// The acceptor's rules for every order of two ballots, and the choice of a value for every order of the reports.
import assert from "node:assert/strict";
import { test } from "node:test";
import { ballotOf, NO_BALLOT } from "../terms/ballot.js";
import { highestVote, mayAccept, mayPromise } from "./acceptor-rules.js";

const BALLOTS = [NO_BALLOT, ballotOf(1, 1), ballotOf(1, 2), ballotOf(1, 65535), ballotOf(2, 1)];

test("an acceptor promises higher ballots, repeats its promise for an equal one, and rejects lower ones", () => {
  for (const [i, promised] of BALLOTS.entries()) {
    for (const [j, ballot] of BALLOTS.entries()) {
      const expected = j > i ? "promise" : j === i && j > 0 ? "again" : "reject";
      assert.equal(mayPromise(promised, ballot), expected, `${ballot} after ${promised}`);
    }
  }
});

test("an acceptor accepts at the promised ballot or a higher one, and never without a ballot", () => {
  for (const [i, promised] of BALLOTS.entries()) {
    for (const [j, ballot] of BALLOTS.entries()) assert.equal(mayAccept(promised, ballot), j > 0 && j >= i);
  }
});

test("the vote with the highest ballot wins, in whatever order the votes are reported", () => {
  const low = { ballot: ballotOf(1, 3), value: Uint8Array.of(1) };
  const middle = { ballot: ballotOf(2, 1), value: Uint8Array.of(2) };
  const high = { ballot: ballotOf(2, 2), value: Uint8Array.of(3) };
  const orders = [
    [low, middle, high],
    [low, high, middle],
    [middle, low, high],
    [middle, high, low],
    [high, low, middle],
    [high, middle, low],
  ];
  for (const order of orders) assert.equal(highestVote(order), high);
  assert.equal(highestVote([]), null);
});
