// Common mistakes in the options. Each message must name the option, the given value and the expected one.
import assert from "node:assert/strict";
import { test } from "node:test";
import { jsonMachine } from "../machine/json-machine.js";
import { checkMachine, checkOptions } from "./replica-options.js";

const machine = jsonMachine({ initial: { n: 0 }, apply: () => 1, query: () => 1 });
const right = {
  id: 1,
  members: { 1: "127.0.0.1:7001", 2: "127.0.0.1:7002" },
  dataDir: "counter-1",
  machine,
};
const { dataDir: _, ...withoutDirectory } = right;
const joining = { join: ["a:1", "d:4"], address: "d:4", dataDir: "counter-4", machine };

const MISTAKES: [string, unknown, RegExp][] = [
  ["no options", undefined, /needs an object with the options id, members, dataDir and machine/],
  ["an id that is text", { ...right, id: "1" }, /id must be a number.*\(1, 2\), not the string "1"/],
  ["no id", { ...right, id: undefined }, /id must be a number.*not undefined/],
  ["an id that is not in members", { ...right, id: 4 }, /id must be a key of members \(1, 2\), not 4$/],
  [
    "join with an id",
    { ...joining, id: 4 },
    /^with join, the other replicas know who this one is: remove id$/,
  ],
  [
    "join with an address only",
    { ...joining, join: "a:1" },
    /^join must be an array .*, not the string "a:1"$/,
  ],
  [
    "join without an own address",
    { ...joining, address: undefined },
    /^address, at which .* must be "host:port"/,
  ],
  ["join without others", { ...joining, join: ["d:4"] }, /^join must name other replicas .*, not only d:4$/],
  [
    "join with a network that cannot ask",
    { ...joining, network: { open() {}, connect() {}, disconnect() {}, send() {}, async close() {} } },
    /^with join, your network needs the method ask/,
  ],
  ["no members", { ...right, members: undefined }, /members must be an object.*not undefined/],
  [
    "members as a Map",
    { ...right, members: new Map([[1, "a:1"]]) },
    /members must be an object.*not an instance of Map/,
  ],
  [
    "members as a list",
    { ...right, members: ["a:1", "b:1"] },
    /keys of members must be replica ids, .*not "0"$/,
  ],
  [
    "members with names as keys",
    { ...right, members: { a: "a:1" } },
    /keys of members must be replica ids, .*not "a"$/,
  ],
  [
    "a URL",
    { ...right, members: { 1: "http://a:1" } },
    /member 1 must be "host:port".*http:\/\/a:1.*without/,
  ],
  ["no port", { ...right, members: { 1: "localhost" } }, /member 1 must be "host:port".*"localhost"/],
  ["one address twice", { ...right, members: { 1: "a:1", 2: "a:1" } }, /1 and 2 have the same address, a:1/],
  ["an invalid address to listen on", { ...right, listen: 7001 }, /listen must be "host:port".*7001/],
  [
    "names as a list of members",
    { ...right, names: { 1: { a: 1 } } },
    /names\[1\] must be a string, not an object/,
  ],
  [
    "a client URL that is none",
    { ...right, clientUrls: ["http://a:1", "10.0.0.1:8080"] },
    /^clientUrls\[1\] must be a URL, .*not the string "10.0.0.1:8080"$/,
  ],
  ["a misspelled quorum", { ...right, quorums: { acept: 2 } }, /quorums has no option "acept"/],
  ["a name for the cluster", { ...right, names: "counters" }, /names must be .*not the string "counters"/],
  ["no directory", { ...right, dataDir: undefined }, /dataDir must be the path .*not undefined$/],
  [
    "the directory under another name",
    { ...withoutDirectory, datadir: "counter-1" },
    /dataDir must be the path .*not undefined; createReplica has no option "datadir"/,
  ],
  ["a URL as directory", { ...right, dataDir: new URL("file:///a") }, /dataDir .* not an instance of URL$/],
  [
    "tls without a key",
    { ...right, tls: { cert: "a.crt", ca: "ca.crt" } },
    /tls\.key is missing; set it to PEM/,
  ],
  [
    "tls with a misspelled option",
    { ...right, tls: { cert: "a", key: "b", ca: "c", Crl: "d" } },
    /no option "Crl"; the options are/,
  ],
  [
    "tls with an invalid version",
    { ...right, tls: { cert: "a", key: "b", ca: "c", minVersion: "1.3" } },
    /tls: "1.3" is not a supported TLS version; use TLS1.2 or TLS1.3/,
  ],
  ["no machine", { ...right, machine: undefined }, /machine must be a state machine.*not undefined/],
  ["a time as text", { ...right, heartbeatMs: "50" }, /heartbeatMs must be a number .*not the string "50"/],
  ["a negative time", { ...right, requestTimeoutMs: -1 }, /requestTimeoutMs must be a number .*not -1/],
  [
    "a short election",
    { ...right, electionMs: 100 },
    /electionMs must be at least 5 \* heartbeatMs, which is 250, not 100/,
  ],
  ["a token that is not a string", { ...right, token: 5 }, /token must be a string, not 5/],
  [
    "a function as logger",
    { ...right, logger: () => {} },
    /logger must have the methods.*no info, warn, error/,
  ],
];

for (const [what, options, message] of MISTAKES) {
  test(`options: ${what}`, () => {
    assert.throws(() => checkOptions(options), { name: "TypeError", message });
  });
}

test("options: missing and null values get the defaults", () => {
  const checked = checkOptions({ ...right, token: null, logger: null, listen: null, electionMs: undefined });
  assert.equal(checked.token, "synod");
  assert.deepEqual(checked.tcp?.listen, { host: "127.0.0.1", port: 7001 });
  assert.deepEqual([checked.heartbeatMs, checked.electionMs, checked.requestTimeoutMs], [50, 500, 6000]);
  assert.deepEqual(checked.faults, []);
});

test("options: with a network and a storage of your own, there is neither an address nor a directory", () => {
  const network = { open() {}, connect() {}, disconnect() {}, send() {}, close() {} };
  const storage = { list() {}, create() {}, open() {}, rename() {}, remove() {}, sync() {} };
  const own = { ...right, members: { 1: "here" }, dataDir: undefined, network, storage };
  assert.deepEqual(checkOptions(own).tcp, null);
  assert.throws(() => checkOptions({ ...own, dataDir: "d" }), /give either dataDir or storage, not both/);
  assert.throws(
    () => checkOptions({ ...own, listen: "a:1" }),
    /listen has no effect with a network of your own/,
  );
  assert.throws(
    () => checkOptions({ ...own, network: { open() {} } }),
    /network has no method connect, disconnect/,
  );
  assert.throws(() => checkOptions({ ...own, storage: "d" }), /storage has no method list, create/);
});

test("options: an unknown name is reported but has no effect", () => {
  const { faults } = checkOptions({ ...right, electionMS: 2000 });
  assert.equal(faults.length, 1);
  assert.match(faults[0]!, /ignores "electionMS": its options are .*electionMs/);
});

const secret = "0123456789abcdef".repeat(2);

test("options: a peer port that other machines can reach is reported, unless it is protected", () => {
  const exposed = { ...right, listen: "0.0.0.0:7001" };
  assert.match(checkOptions(exposed).faults.join(), /peer port 0.0.0.0:7001 .* secret or tls/);
  assert.deepEqual(checkOptions({ ...exposed, secret }).faults, []);
  assert.deepEqual(checkOptions({ ...right, listen: "[::1]:7001" }).faults, []);
});

test("options: an address that only this machine can reach is reported, unless there is only one replica", () => {
  const { faults } = checkOptions({
    ...right,
    secret,
    members: { 1: "0.0.0.0:7001", 2: "a:7001", 3: "[::]:7001" },
  });
  assert.equal(faults.length, 2);
  assert.match(faults[0]!, /cannot reach replica 1 at 0.0.0.0:7001: .* listen: "0.0.0.0:7001"$/);
  assert.deepEqual(checkOptions({ ...right, secret, members: { 1: "0.0.0.0:7001" } }).faults, []);
});

test("options: a machine that lacks a method is refused with the name of the method", () => {
  assert.throws(() => checkMachine({ ...machine, snapshot: undefined }), /it has no method snapshot/);
  assert.throws(() => checkMachine(undefined), /not undefined/);
  checkMachine(machine);
});
