// The explorer catches the planted bugs that a small configuration can reveal, each with a counterexample.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { describe, test } from "node:test";
import { MUTANTS } from "./mutants.js";
import { plant } from "./plant.js";

/** The planted bug, the configuration that reveals it, and the invariant that is violated. */
const CAUGHT: readonly (readonly [string, string, string])[] = [
  ["M10", "single-decree-small", "agreement"],
  ["M13", "multi-paxos-one-slot", "watermarksTrue"],
  ["M14", "multi-paxos-one-slot", "watermarksTrue"],
  ["M18", "multi-paxos-one-slot", "learnsOnlyChosen"],
  ["F1", "multi-paxos-one-slot", "chosenSlotsAreLeft"],
  ["F3", "multi-paxos-one-slot", "learnsOnlyChosen"],
  ["F4", "multi-paxos-one-slot", "leaderHoldsBallot"],
  ["A8 found", "multi-paxos-hidden-end-small", "voidsOnlyVoid"],
  ["A8 above", "multi-paxos-hidden-end-small", "voidsOnlyVoid"],
  ["F20", "multi-paxos-one-ballot", "persistBeforeSend"],
  ["W1 disk", "two-and-a-witness", "persistBeforeSend"],
  ["P9 claimed", "no-room-for-votes", "persistBeforeSend"],
  ["L7 own sync", "follower-learns", "watermarksTrue"],
  ["R9", "read-follower-learns", "readsLatest"],
  ["R8 promise", "read-witness", "readsLatest"],
  ["R8 recovery", "read-witness", "readsLatest"],
  ["R8 pair", "read-voters-are-replaced", "readsLatest"],
  ["R8 voters", "read-voters-are-replaced", "readsLatest"],
];

function exploreIn(directory: string, ...args: readonly string[]) {
  const program = join(directory, "dist/verify/explore/main.js");
  return spawnSync(process.execPath, [program, ...args], { encoding: "utf8", timeout: 300_000 });
}

describe("the explorer", () => {
  for (const [name, config, invariant] of CAUGHT) {
    const mutant = MUTANTS.find((candidate) => candidate.name === name)!;
    test(`catches ${name}: ${mutant.what}`, () => {
      const { directory, remove } = plant(mutant);
      try {
        const { status, stdout, stderr } = exploreIn(directory, "--config", config);
        assert.equal(status, 1, stdout + stderr);
        assert.match(stdout, new RegExp(`^broken: ${invariant}: `, "m"));
        assert.match(stdout, /^ {3}1 {2}\S/m, "the first line of the counter-example");
      } finally {
        remove();
      }
    });
  }

  test("finds nothing without a planted bug, and explains wrong usage in a sentence", () => {
    const { directory, remove } = plant(null);
    try {
      const well = exploreIn(directory, "--config", "single-decree-small");
      assert.equal(well.status, 0, well.stderr);
      assert.match(well.stdout, /^single-decree-small: 3285 states, depth 24, /);
      for (const args of [["--config", "none"], ["--speed"], ["more"]]) {
        const wrong = exploreIn(directory, ...args);
        assert.equal(wrong.status, 2);
        assert.match(wrong.stderr, /^explore: .+\n$/);
      }
      const help = exploreIn(directory, "--help");
      assert.equal(help.status, 0);
      assert.match(help.stdout, /multi-paxos/);
    } finally {
      remove();
    }
  });
});
