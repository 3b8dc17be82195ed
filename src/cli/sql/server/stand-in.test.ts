// What `--stand-in` takes from a directory, and what it refuses.
import assert from "node:assert/strict";
import { test } from "node:test";
import { scratchFolder } from "../../../../test/support/scratch-folder.js";
import { readStandIn, standInOptions } from "./stand-in.js";

const settingsOf = (flags: Record<string, string>) =>
  new Map(Object.entries(flags).map(([name, text]) => [name, { text, source: `--${name}` }]));

const members = [
  { id: 1, address: "a:1", name: "a" },
  { id: 2, address: "b:1" },
  { id: 4, address: "b:1" },
];
const optionsOf = (flags: Record<string, string>) =>
  standInOptions(settingsOf(flags), { id: 1, token: "shop", members });

test("the replica is the one in the directory", () => {
  assert.deepEqual(optionsOf({ "peer-secret": "s" }), {
    id: 1,
    token: "shop",
    members: { 1: "a:1", 4: "b:1" },
    names: { 1: "a" },
  });
});

test("a wrong path, a forgotten secret and settings that could do harm are refused", async () => {
  await assert.rejects(
    readStandIn(settingsOf({ "stand-in": scratchFolder() })),
    /no replica of openDatabase/,
  );
  assert.throws(() => optionsOf({}), /needs the application's secret.*--listen-peer-urls http:..a:1/);
  for (const name of ["backup-dir", "data-dir", "name"])
    assert.throws(() => optionsOf({ "peer-secret": "s", [name]: "x" }), new RegExp(`remove --${name}`));
});
