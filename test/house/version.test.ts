// The version in package.json is the one that the changelog and the protocol's list of releases lead up to.

import assert from "node:assert/strict";
import { test } from "node:test";
import { PROTOCOL_VERSION } from "../../src/base/protocol-versions.js";
import { RELEASE } from "../../src/base/release.js";
import { releaseOf } from "../../src/library/wire/handshake.js";
import { readText } from "../support/checkout.js";

const { version } = JSON.parse(readText("package.json")) as { version: string };
/** The newest comes first. */
const sections = [...readText("CHANGELOG.md").matchAll(/^## (\S+)/gm)].map(([, name]) => name);

test("the library, the lock file and the top section of the changelog have the version of package.json", () => {
  assert.equal(RELEASE, version);
  const lock = JSON.parse(readText("package-lock.json"));
  assert.deepEqual([lock.version, lock.packages[""].version, sections[0]], [version, version, version]);
});

test("the documents name the archives of this version", () => {
  const text = ["install", "etcd-server/deploying", "etcd-server/disaster-drill"]
    .map((name) => readText(`docs/${name}.md`))
    .join("");
  assert.deepEqual([...new Set(text.match(/\b\d+\.\d+\.\d+(?=-linux|\.tgz|`)/g))], [version]);
});

test("every protocol version came with a release in the changelog, and a later one with a later release", () => {
  const FIRST_RELEASED = 3;
  let before = sections.length;
  for (let protocol = FIRST_RELEASED; protocol <= PROTOCOL_VERSION; protocol += 1) {
    const at = sections.findIndex((name) => `Synod ${name}` === releaseOf(protocol));
    assert.ok(at >= 0 && at < before, `protocol version ${protocol} came with ${releaseOf(protocol)}`);
    before = at;
  }
});
