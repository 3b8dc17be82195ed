// Which planted bugs `--only`, `--sample` and `--changed` select.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Mutant } from "./mutant.js";
import { MUTANTS } from "./mutants.js";
import { named, reachedBy, sampleOf } from "./selection.js";

const namesOf = (mutants: readonly Mutant[]) => mutants.map(({ name }) => name);
const searchesOf = (mutants: readonly Mutant[]) =>
  new Set(mutants.map(({ caughtBy }) => ("search" in caughtBy ? caughtBy.search : "tests")));
const changed = (path: string) => reachedBy(MUTANTS, [path]);

test("a name selects a bug with its variants, or the bugs of a search", () => {
  assert.deepEqual(namesOf(named(MUTANTS, ["M13"])), ["M13", "M13 twice"]);
  assert.deepEqual(searchesOf(named(MUTANTS, ["server"])), new Set(["server"]));
  assert.throws(() => named(MUTANTS, ["M1", "M999"]), /there is no planted bug M999/);
});

test("the sample has bugs of every search", () => {
  assert.deepEqual(searchesOf(sampleOf(MUTANTS)), searchesOf(MUTANTS));
});

test("a change selects the bugs that are planted in its file, listed in it, or caught by it", () => {
  assert.ok(namesOf(changed("src/paxos/roles/acceptor-rules.ts")).includes("M12"));
  assert.deepEqual(namesOf(changed("verify/mutants/step-mutants.ts")), [
    "steps read",
    "steps committed",
    "steps none",
    "steps replied",
    "steps snapshot",
    "steps long slots",
  ]);
  assert.deepEqual(namesOf(changed("src/library/node/network/tcp-network.test.ts")), ["F31"]);
  assert.deepEqual(
    searchesOf(changed("verify/database/faults.ts")),
    new Set(["pages", "database", "volume"]),
  );
  assert.deepEqual(
    changed("verify/dice.ts"),
    MUTANTS.filter(({ caughtBy }) => "search" in caughtBy),
  );
  assert.deepEqual(
    searchesOf(changed("test/support/page-cluster.ts")),
    new Set(["pages", "database", "volume"]),
  );
  assert.deepEqual(changed("README.md"), []);
  assert.deepEqual(changed("verify/mutants/removed-mutants.ts"), []);
});
