// What `npm run check -- --changed` selects, in a small tree with the real tables of layers and searches.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { SourceFile } from "../house/source-text.js";
import { everything, select } from "./selection.js";

const HOUSE = "test/house/a.test.ts";
const SOURCES: readonly SourceFile[] = Object.entries({
  "src/paxos/a.ts": "",
  "src/paxos/a.test.ts": "",
  "src/database/index.ts": 'import "../paxos/a.js";',
  "src/database/worker.ts": "",
  "src/database/a.system.test.ts": "",
  "src/client/a.test.ts": "",
  "src/cli/main.ts": 'import "../database/index.js";',
  "src/cli/a.test.ts": "",
  "examples/a.test.ts": 'import { a } from "synod/database";',
  "test/program.test.ts": "startSynod([]);",
  "test/support/a.ts": 'new URL("child.js", import.meta.url);',
  "test/support/child.ts": "",
  "test/system/guide.test.ts": 'import "../support/a.js"; readText("docs/a.md"); startSynod([]);',
  "test/system/sqlite.test.ts": "",
  "test/system/sqlite.large.test.ts": "",
  "verify/packs/a.ts": 'import "../../src/database/index.js";',
  "verify/grid/a.ts": 'import "../../src/paxos/a.js";',
  "verify/search/main.ts": 'import "../packs/a.js"; import "../pool/a.js";',
  [HOUSE]: "",
}).map(([path, text]) => ({ path, text }));

function selected(...changed: string[]): string[] {
  const { tests, searches } = select(changed, SOURCES);
  return [...tests, ...searches];
}

test("without a change, nothing is selected", () => assert.deepEqual(selected(), []));

test("a source selects its layer, those above it and their users, even if nothing imports it or it is gone", () => {
  for (const name of ["index", "worker", "removed"]) {
    assert.deepEqual(selected(`src/database/${name}.ts`), [
      "src/database/a.system.test.ts",
      "src/cli/a.test.ts",
      "examples/a.test.ts",
      "test/program.test.ts",
      "test/system/sqlite.test.ts",
      HOUSE,
      "packs",
    ]);
  }
});

test("a low layer reaches up through other layers, but not sideways", () => {
  const found = selected("src/paxos/a.ts");
  for (const name of ["src/database/a.system.test.ts", "packs", "grid"])
    assert.ok(found.includes(name), name);
  assert.ok(!found.includes("src/client/a.test.ts"));
});

test("a test selects itself, unless it was removed", () => {
  for (const path of ["src/paxos/a.test.ts", "test/system/sqlite.large.test.ts"])
    assert.deepEqual(selected(path), [path, HOUSE]);
  assert.deepEqual(selected("src/paxos/removed.test.ts"), [HOUSE]);
});

test("a harness, a program that it starts, and a page select the tests that use them", () => {
  for (const path of ["test/support/a.ts", "test/support/child.ts", "docs/a.md"])
    assert.deepEqual(selected(path), ["test/system/guide.test.ts", HOUSE]);
  assert.deepEqual(selected("docs/other.md"), [HOUSE]);
});

test("a file of a search selects that search, and their table selects all", () => {
  assert.deepEqual(selected("verify/packs/a.ts", "verify/grid/a.ts"), [HOUSE, "packs", "grid"]);
  assert.deepEqual(selected("verify/search/searches.ts"), [HOUSE, ...everything(SOURCES).searches]);
});

test("a harness of the runner selects the searches that it runs", () => {
  assert.ok(selected("verify/pool/a.ts").includes("database"));
});

test("an unknown file selects everything", () => {
  for (const path of ["package.json", "scripts/a.js", "src/new/a.ts", "test/golden/a.txt", "test/unused.ts"])
    assert.deepEqual(select([path], SOURCES), { ...everything(SOURCES), unknown: [path] });
});
