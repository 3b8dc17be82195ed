// Once a member has data, the settings for its first start can be missing or out of date.

import assert from "node:assert/strict";
import { test } from "node:test";
import { scratchFolder } from "../../../../test/support/scratch-folder.js";
import {
  type History as DirectoryHistory,
  MEMBERS,
  makeDirectory,
  trialStart,
} from "../../../../test/support/trial-start.js";
import { peekInto } from "../../../library/node/directory/whose-directory.js";
import { laterStart } from "./later-start.js";
import { isAccepted } from "./legacy/choose-settings.js";
import { planServe } from "./serve-plan.js";
import { gatherSettings } from "./settings-sources.js";

const HOME = "a=http://a:2380,b=http://b:2380,c=http://c:2380";
const OLD = "a=http://x:2380,b=http://y:2380,c=http://z:2380";

type History = DirectoryHistory & { readonly size?: number };

/** Creates the directory of member a, and returns a function that plans a start with it. */
async function member({ size = 3, ...history }: History = {}) {
  const dataDir = scratchFolder();
  await makeDirectory(dataDir, { ...history, token: "own", founders: MEMBERS.slice(0, size) });
  return async (flags: Record<string, string> = {}) => {
    const all = new Map(Object.entries({ name: "a", "data-dir": dataDir, ...flags }));
    const settings = gatherSettings(all, {}).now;
    const stored = await peekInto(dataDir);
    const { later, warnings, keepsUrl } = laterStart(settings, stored);
    const plan = planServe(settings, later);
    return {
      ...plan,
      warnings,
      keepsUrl,
      cluster: plan.members.map(({ name, peerUrl }) => `${name}=${peerUrl.text}`).join(),
      isAccepted: isAccepted({ ...plan, peers: plan.members }, stored),
      outcome: () => trialStart(Object.fromEntries(all)),
    };
  };
}

test("without them, a member keeps its URL and its token, wherever it listens", async () => {
  for (const history of [{}, { isRestored: true }, { isRestored: true, isFormed: false }]) {
    const start = await member(history);
    assert.equal((await start()).listenPeerUrl.text, "http://a:2380");
    for (const listen of ["http://0.0.0.0:2380", "http://localhost:1"]) {
      const { cluster, token, isAccepted, warnings } = await start({ "listen-peer-urls": listen });
      assert.deepEqual([cluster, token, isAccepted, warnings], [HOME, "own", true, []]);
    }
  }
  const secure = await member({ given: { peerUrl: "https://a:2380" } });
  assert.equal((await secure({ "peer-auto-tls": "true" })).listenPeerUrl.text, "https://a:2380");
  await assert.rejects(secure(), /https:\/\/a:2380 requires a certificate/);
});

test("a changed URL in the settings moves the member, but a stale one does not", async () => {
  for (const history of [{}, { given: { peerUrl: "http://a:2380" } }]) {
    const moved = await (await member(history))({ "initial-cluster": OLD });
    assert.deepEqual([moved.cluster, moved.keepsUrl, moved.isAccepted], [OLD, false, true]);
  }
  const start = await member({ given: { peerUrl: "http://x:2380" } });
  for (const more of [{}, { "initial-advertise-peer-urls": "http://a:2380" }]) {
    const { cluster, keepsUrl, warnings } = await start({ "initial-cluster": OLD, ...more });
    assert.deepEqual([cluster, keepsUrl], [HOME, true]);
    assert.match(warnings.join(), /^this member stays at http:\/\/a:2380/);
  }
});

test("a single member that was never given a URL is where it listens, if others can reach it there", async () => {
  const at = async (history: History, listen: string) =>
    (await (await member({ ...history, size: 1 }))({ "listen-peer-urls": listen })).cluster;
  assert.equal(await at({}, "http://x:1"), "a=http://x:1");
  assert.equal(await at({}, "http://localhost:1"), "a=http://a:2380");
  assert.equal(await at({ given: { peerUrl: "http://a:2380" } }, "http://x:1"), "a=http://a:2380");
});

test("so is the first member of a cluster that has grown, as in 0.2.0", async () => {
  const flags = { "listen-peer-urls": "http://x:1" };
  const { cluster, keepsUrl, warnings } = await (await member({ size: 1, members: MEMBERS }))(flags);
  assert.deepEqual([cluster, keepsUrl, warnings], [HOME.replace("a:2380", "x:1"), false, []]);
  const advertised = await member({ size: 1, members: MEMBERS, given: { peerUrl: "http://a:2380" } });
  assert.equal((await advertised(flags)).cluster, HOME);
});

test("settings that no longer fit the members do no harm", async () => {
  const start = await member();
  const { cluster, isAccepted } = await start({
    "initial-cluster": "gone=http://gone:2380",
    witness: "gone",
    "quorum-accept": "5",
    "cluster-client-urls": "left=http://left:2379,b=http://b:2379",
  });
  assert.deepEqual([cluster, isAccepted], [`${HOME},gone=http://gone:2380`, true]);
});

test("a member starts whatever mistakes the roster has", async () => {
  const [a, b] = MEMBERS;
  const others = [
    { ...b!, address: "0.0.0.0:1" },
    { id: 4, name: "x,y", address: "x:1" },
  ];
  const { cluster, isAccepted } = await (await member({ members: [a!, ...others] }))();
  assert.deepEqual([cluster, isAccepted], ["a=http://a:2380,x,y=http://x:1", true]);
  const mistyped = await member({
    members: [{ ...a!, address: "a:2379" }],
    given: { peerUrl: "http://a:2380" },
  });
  const flags = { "initial-advertise-peer-urls": "http://a:2380", "listen-client-urls": "http://a:2379" };
  assert.equal((await mistyped(flags)).listenPeerUrl.text, "http://a:2380");
});

test("a member warns if it listens where nobody looks for it, and never drops TLS by mistake", async () => {
  const start = await member();
  const { cluster, warnings } = await start({ "listen-peer-urls": "http://a:1" });
  assert.equal(cluster, HOME);
  assert.match(warnings.join(), /listens at http:\/\/a:1, but the others look for it at http:\/\/a:2380/);
  const mixed = { "initial-advertise-peer-urls": "https://a:2380", "listen-peer-urls": "http://a:2380" };
  await assert.rejects(start({ ...mixed, "peer-auto-tls": "true" }), /https/);
});

test("a restored member starts as it was restored, even with the settings of the old cluster", async () => {
  const old = {
    "initial-cluster": OLD,
    "initial-cluster-token": "old",
    "initial-cluster-state": "existing",
    witness: "b",
    "quorum-accept": "3",
  };
  for (const id of [undefined, 3]) {
    const start = await member({ isRestored: true, isFormed: false, ...(id && { witness: id }) });
    const { cluster, token, quorums, warnings, outcome } = await start(old);
    assert.deepEqual([cluster, token, quorums], [HOME, "own", {}]);
    assert.equal(warnings.length, 2);
    assert.deepEqual((await start({ "initial-cluster": HOME, "quorum-accept": "3" })).quorums, { accept: 3 });
    assert.match(
      await outcome(),
      new RegExp(`^forms own as 1; [^;]*; ${id ? "witness 3; " : ""}this member stays`),
    );
  }
  const later = await member({ isRestored: true, given: { peerUrl: "http://x:2380", token: "old" } });
  assert.deepEqual([(await later(old)).cluster, (await later(old)).isAccepted], [HOME, true]);
  const moved = await later({ ...old, "initial-cluster": "a=http://new:2380" });
  assert.deepEqual([moved.listenPeerUrl.host, moved.isAccepted], ["new", true]);
});

test("the directory of another member or another cluster is still refused", async () => {
  for (const isRestored of [false, true]) {
    const start = await member({ isRestored, given: { peerUrl: "http://a:2380", token: "own" } });
    const others = [
      { name: "b" },
      { name: "b", "initial-cluster-token": "own" },
      { name: "b", "initial-cluster-token": "own", "initial-cluster": HOME },
      { "initial-cluster-token": "other", "initial-cluster": OLD },
    ];
    for (const flags of others) assert.equal((await start(flags)).isAccepted, false, JSON.stringify(flags));
  }
});

test("a member keeps all its peer URLs at a later start", async () => {
  const start = await member({ given: { peerUrl: "http://a:2380" } });
  const { listenPeerUrl, otherListenPeerUrls } = await start({
    "initial-cluster": `a=http://z:2380,${HOME}`,
    "initial-advertise-peer-urls": "http://z:2380,http://a:2380",
  });
  assert.deepEqual(
    [listenPeerUrl, ...otherListenPeerUrls].map(({ host }) => host),
    ["a", "z"],
  );
});
