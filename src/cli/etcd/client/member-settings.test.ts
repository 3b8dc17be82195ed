// The printed settings of a new member, in states of the cluster that are costly to reach with real processes.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Member } from "../../../transport/proto/gen/rpc.js";
import { UsageError } from "../../failures.js";
import { checkName, checkPeerUrls, type Newcomer, settingsText, startText } from "./member-settings.js";

function member(ID: bigint, name: string, peer: string, client = "", more: Partial<Member> = {}): Member {
  return Member.create({ ID, name, peerURLs: [peer], clientURLs: client === "" ? [] : [client], ...more });
}

function newcomer(others: readonly Member[], url: string, more: Partial<Member> = {}, name = "n"): Newcomer {
  const added = member(0xfn, "", url, "", more);
  const list = { header: undefined, members: [...others, added], acceptQuorum: 2, prepareQuorum: 2 };
  return { name, added, list };
}

const flagOf = (of: Newcomer, flag: string) => new RegExp(`--${flag} (\\S+)`).exec(startText(of))?.[1];

const a = member(1n, "a", "http://h1:2380", "http://h1:2379");
const b = member(2n, "b", "http://h2:2380", "http://h2:2379");

test("every member in --initial-cluster has a name and a URL of its own", () => {
  const clusterOf = (of: Newcomer) => flagOf(of, "initial-cluster");
  const unnamed = member(3n, "", "http://h3:2380");
  assert.equal(
    clusterOf(newcomer([a, unnamed], "http://n:1")),
    "a=http://h1:2380,3=http://h3:2380,n=http://n:1",
  );
  const successor = member(3n, "", "http://h2:2380", "", { replaces: 2n, reservedName: "b" });
  assert.equal(
    clusterOf(newcomer([a, b, successor], "http://n:1")),
    "a=http://h1:2380,b=http://h2:2380,n=http://n:1",
  );
  assert.equal(clusterOf(newcomer([b, successor], "http://n:1")), "b=http://h2:2380,n=http://n:1");
  // Only the member that is replaced can tell the new one its place.
  assert.equal(
    clusterOf(newcomer([a], "http://n:1", { replaces: 1n }, "a")),
    "1=http://h1:2380,a=http://n:1",
  );
  const alone = member(1n, "a", "http://0.0.0.0:2380");
  assert.equal(
    clusterOf(newcomer([alone], "http://localhost:1")),
    "a=http://localhost:2380,n=http://localhost:1",
  );
});

test("the client URL is like those of the others, and free on a machine that they share", () => {
  const clientsOf = (of: Newcomer) => flagOf(of, "listen-client-urls");
  assert.equal(clientsOf(newcomer([a, b], "http://h3:2380")), "http://h3:2379");
  assert.equal(clientsOf(newcomer([a, b], "http://h1:22380")), "http://h1:22379");
  assert.equal(clientsOf(newcomer([a, b], "http://h1:2381")), "http://h1:2382");
  assert.equal(clientsOf(newcomer([a, b], "http://h2:2380", { replaces: 2n })), "http://h2:2379");
  assert.equal(clientsOf(newcomer([a, b], "http://h3:2380", { isWitness: true })), undefined);
  const hidden = member(1n, "a", "http://h1:2380", "http://localhost:2379");
  assert.equal(clientsOf(newcomer([hidden], "http://h2:2380")), "http://localhost:2379");
});

test("with TLS it names the files to add, and during the move to TLS it fits both kinds of members", () => {
  const secure = member(2n, "b", "https://h2:2380", "https://h2:2379");
  assert.match(
    startText(newcomer([secure], "https://n:1")),
    /--peer-cert-file.*--cert-file.*\n.*--trusted-ca-file/,
  );
  assert.match(startText(newcomer([a, secure], "https://n:1")), / --peer-allow-plaintext /);
  assert.doesNotMatch(flagOf(newcomer([a, secure], "http://n:1"), "initial-cluster")!, /https/);
  assert.throws(() => checkPeerUrls(["http://n:1"], newcomer([secure], "https://m:1").list), /https:\/\/n:1/);
});

test("names and URLs with which no member can start are refused; other names are quoted", () => {
  for (const name of ["", "a,b", "a=b", " a", "a\nb"]) assert.throws(() => checkName(name), UsageError);
  assert.throws(() => checkPeerUrls(["http://0.0.0.0:1"], newcomer([a], "http://n:1").list), UsageError);
  assert.match(settingsText(newcomer([a], "http://n:1")), /^ETCD_NAME="n"\n/);
  assert.match(settingsText(newcomer([a], "http://n:1", {}, "$HOME")), /^ETCD_NAME='\$HOME'\n/);
});
