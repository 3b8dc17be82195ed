// What a member that uses discovery makes of settings that are the same for all.
import assert from "node:assert/strict";
import { hostname } from "node:os";
import { test } from "node:test";
import { planDiscovery, usesDiscovery } from "./discovery-start.js";
import { peekOnce } from "./peek.js";
import { gatherSettings } from "./settings-sources.js";

const SHARED = { discover: "127.0.0.1", "cluster-size": "3", "peer-secret-file": "peer.secret" };

function settingsOf(flags: Readonly<Record<string, string | undefined>>) {
  const given = Object.entries(flags).flatMap(([name, text]) =>
    text === undefined ? [] : [[name, text] as const],
  );
  return gatherSettings(new Map(given), {}).now;
}

const planOf = (more: Readonly<Record<string, string | undefined>>) =>
  planDiscovery(settingsOf({ ...SHARED, ...more }), peekOnce());

test("a member has the name and the address of its machine, and advertises that to clients too", async () => {
  const plan = await planOf({ "listen-client-urls": "http://0.0.0.0:2379" });
  assert.deepEqual(
    [plan.name, plan.members[0]!.peerUrl.text, plan.advertiseClientUrls[0]!.text],
    [hostname(), "https://127.0.0.1:2380", "http://127.0.0.1:2379"],
  );
  // The host name of a container changes, and other members may know this one by another of its addresses.
  assert.deepEqual([plan.dataDir, plan.listenPeerUrl.text], ["default.synod", "https://0.0.0.0:2380"]);
});

test("hosts have the member's own port unless they have another, and a name is not listened at", async () => {
  const plan = await planOf({
    discover: "synod, 10.0.0.2:7000,https://b.example:7001/,::1,[::2]:7002",
    "initial-advertise-peer-urls": "https://synod-0.synod:2390",
    "replace-after": "30m",
    witness: "w",
    "quorum-accept": "3",
  });
  const hosts = ["synod:2390", "10.0.0.2:7000", "b.example:7001", "[::1]:2390", "[::2]:7002"];
  assert.deepEqual(plan.discover, { hosts, size: 3, witness: "w", replaceAfterMs: 1_800_000 });
  assert.deepEqual([plan.listenPeerUrl.text, plan.quorums], ["https://0.0.0.0:2390", { accept: 3 }]);
});

test("mistakes are refused", async () => {
  const files = { "peer-cert-file": "c", "peer-key-file": "k", "peer-trusted-ca-file": "ca" };
  const certified = { ...files, "peer-secret-file": undefined };
  for (const [more, message] of [
    [{ "cluster-size": undefined }, /--discover needs --cluster-size/],
    [{ "cluster-size": "three" }, /"three" is not a valid number of members/],
    [{ "initial-cluster": "a=http://a:2380" }, /the members find each other: remove --initial-cluster/],
    [{ discover: "a=http://a:2380" }, /"a=http:\/\/a:2380" is not a DNS name or an address/],
    [{ "replace-after": "30" }, /use a duration of at least 1s, such as 30m/],
    [{ "peer-secret-file": undefined, "peer-auto-tls": "true" }, /members must prove who they are/],
    [{ "peer-allow-plaintext": "true" }, /anyone could join without TLS/],
    [files, /give either --peer-secret-file or --peer-cert-file, not both/],
    [{ ...certified, "listen-peer-urls": "http://0.0.0.0:2380" }, /does not use the certificate/],
  ] as const) {
    await assert.rejects(planOf(more), message);
  }
  assert.throws(() => usesDiscovery(settingsOf({ "cluster-size": "3" })), /--cluster-size needs --discover/);
});
