// When the first founder of a cluster may take its place (G6). The others pledge within moments, so a search seldom
// hits the time in between.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { PeerInfo } from "../../wire/newcomer.js";
import { nextStep, type Step } from "./founding.js";
import type { DiscoverySettings } from "./settings.js";

const settings = { token: "test", size: 3, quorum: "majority" } as DiscoverySettings;

function card(name: string): PeerInfo {
  return { name, address: `${name}:1`, diskId: name.repeat(32), token: "test", knows: [] };
}

function stepOf(own: PeerInfo, ...others: PeerInfo[]): Step {
  const asked = others.map(
    (other) =>
      ({ address: other.address, isListed: true, standing: "trusted", reply: { card: other } }) as const,
  );
  return nextStep({ settings, own, asked, hasWaited: true, twin: undefined });
}

function pledged(name: string): PeerInfo {
  const proposal = stepOf(card("a"), card("b"), card("c"));
  assert.ok(proposal.kind === "pledge");
  const { clusterId, genesis, members } = proposal.assignment;
  return { ...card(name), pledge: { clusterId, genesis: genesis!, members } };
}

test("G6 alone: a founder takes its place only when all others have pledged", () => {
  assert.equal(stepOf(pledged("a"), pledged("b"), card("c")).kind, "wait");
  assert.equal(stepOf(pledged("a"), pledged("b")).kind, "wait");
  assert.equal(stepOf(pledged("a"), pledged("b"), pledged("c")).kind, "assigned");
});

test("G6 lost: a founder does not wait for a disk that is lost, unless most are", () => {
  const withNewDisk = (name: string): PeerInfo => ({ ...card(name), diskId: `${name}0`.repeat(16) });
  assert.equal(stepOf(pledged("a"), pledged("b"), withNewDisk("c")).kind, "assigned");
  assert.equal(stepOf(pledged("a"), withNewDisk("b"), withNewDisk("c")).kind, "wait");
});
