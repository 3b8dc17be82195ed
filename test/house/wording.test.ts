// Each product has its own words (docs/glossary.md), so the texts that they share go through `Wording`.

import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ROOT, readText } from "../support/checkout.js";
import { codeOf } from "./source-text.js";

/** These are for a child process of Node.js. */
const OF_NODE = ["--dns-result-order", "--eval"];

function sourcesIn(...folders: readonly string[]): string[] {
  return folders.flatMap((folder) =>
    readdirSync(join(ROOT, "src", folder), { recursive: true, encoding: "utf8" })
      .filter((name) => name.endsWith(".ts") && !name.endsWith(".test.ts"))
      .map((name) => `src/${folder}/${name.replaceAll("\\", "/")}`),
  );
}

/** The lines of `paths` with `wrong` in a string, other than within one of the phrases that are `right`. */
function linesWith(wrong: RegExp, paths: readonly string[], right: readonly string[]): string[] {
  const unused = new Set(right);
  const found = paths.flatMap((path) => {
    const text = readText(path);
    const code = codeOf(text).split("\n");
    return text.split("\n").flatMap((line, i) => {
      if (/^\s*(\/\/|\/?\*)|from "[^"]+";$/.test(line)) return [];
      let strings = line.replace(/\S/g, (char, at: number) => (code[i]![at] === " " ? char : "_"));
      for (const phrase of right.filter((one) => strings.includes(one))) {
        unused.delete(phrase);
        strings = strings.replaceAll(phrase, "");
      }
      return wrong.test(strings) ? [`${path}:${i + 1}: ${line.trim()}`] : [];
    });
  });
  return [...found, ...[...unused].map((phrase) => `no text has the exception "${phrase}"`)];
}

test("the library names no flag of the program", () => {
  const flags = sourcesIn("library").flatMap(
    (path) => readText(path).match(/(?<=[ ("`])--[a-z][a-z-]+/g) ?? [],
  );
  assert.deepEqual(flags, OF_NODE);
});

test("the library calls no process a member", () => {
  const ofTheList = [
    "a witness needs at least two other members",
    "only when two other members have a vote",
    "no other member can get a vote",
    "no other member has a vote",
    "give each member its own",
    "no member with the address",
    "`another member",
    "the cluster has no member",
    "genesis names a disk for every member",
    "no member gets a second, empty folder",
  ];
  const paths = sourcesIn(
    "library",
    "sql",
    "sqlite",
    "database",
    "drizzle",
    "objects",
    "testing",
    "paxos",
    "transport",
  );
  const wrong = /\b(this|another|other|all|every|each|no) members?\b/;
  assert.deepEqual(linesWith(wrong, paths, ofTheList), []);
});

test("the server and its commands call no member a replica or a node", () => {
  const right = [
    // A flag of `synod dev`, and the names that it gives to members and their directories.
    "--replicas",
    "replica-",
    // The id in the protocol, which `synod status` shows beside the member's name.
    '"replica"',
    ", replica ",
    // The playground runs the protocol, and no server.
    "Five replicas of Synod's protocol",
  ];
  const ofServer = sourcesIn("server", "cli").filter(
    (path) => !/^src\/cli\/(?:sql|run|volume|recovery|admin|daemon\/replica)\//.test(path),
  );
  assert.deepEqual(linesWith(/\breplicas?\b/, ofServer, right), []);
  // These commands also read the directories of objects.
  const paths = sourcesIn("server", "cli").filter((path) => !/^src\/cli\/(offline|snapshot)\//.test(path));
  assert.deepEqual(linesWith(/\b(a|the|this|another|other|all|every|each|no) nodes?\b/, paths, []), []);
});
