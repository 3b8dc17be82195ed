// Keeps the table of features in docs/internals/verification.md complete: whatever a user can turn on or call has a
// row that says which search exercises it.

import assert from "node:assert/strict";
import { test } from "node:test";
import { SETTINGS } from "../../src/cli/etcd/serve/settings.js";
import { METHOD_PATHS } from "../../src/server/etcd/calls/rules.js";
import { SEARCHES } from "../../verify/search/searches.js";
import { SITUATIONS } from "../../verify/server/situations.js";
import { readText } from "../support/checkout.js";

const manifest = JSON.parse(readText("package.json")) as Record<"exports" | "scripts", object>;
const section = /^## Features$(.*?)^## /ms.exec(readText("docs/internals/verification.md"))![1]!;
const quoted = (cell: string): string[] => [...cell.matchAll(/`([^`]+)`/g)].map(([, text]) => text!);
const ROWS = section
  .split("\n")
  .filter((line) => line.startsWith("| "))
  .slice(1)
  .map((line) => line.split("|").map((cell) => cell.trim()))
  .map(([, feature, names, search]) => ({ feature: feature!, names: quoted(names!), search: search! }));

const NAMES = [
  ...SETTINGS.map(({ name }) => `--${name}`),
  ...new Set(METHOD_PATHS.map((path) => /(\w+)\/\w+$/.exec(path)![1]!)),
  ...Object.keys(manifest.exports).flatMap((path) => (path.endsWith(".json") ? [] : `synod${path.slice(1)}`)),
];
const matches = (pattern: string, name: string) =>
  new RegExp(`^${pattern.replaceAll("*", ".*")}$`).test(name);

test("every setting, service and import has a row, and the rows name nothing else", () => {
  const patterns = ROWS.flatMap(({ names }) => names);
  assert.deepEqual(
    NAMES.filter((name) => !patterns.some((pattern) => matches(pattern, name))),
    [],
  );
  assert.deepEqual(
    patterns.filter((pattern) => !NAMES.some((name) => matches(pattern, name))),
    [],
  );
});

test("every row names searches that exist, or says that there is none", () => {
  for (const { feature, search } of ROWS) {
    assert.ok(search.startsWith("none") || quoted(search).length > 0, feature);
    for (const script of quoted(search).filter((text) => !text.includes("/")))
      assert.ok(SEARCHES.has(script) || script in manifest.scripts, `${feature}: ${script}`);
  }
});

test("the rows of the simulated server are the features whose situations it must reach", () => {
  const rows = ROWS.filter(({ search }) => search.includes("`server`")).map(({ feature }) => feature);
  const features = Object.keys(SITUATIONS);
  assert.deepEqual(
    features.filter((feature) => !rows.some((row) => row.includes(feature))),
    [],
  );
  assert.deepEqual(
    rows.filter((row) => !features.some((feature) => row.includes(feature))),
    [],
  );
});
