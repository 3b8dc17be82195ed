// Every sentence of SECURITY.md, and every part of a cell of its tables, has a test.
import assert from "node:assert/strict";
import { test } from "node:test";
import { readText } from "../support/checkout.js";
import { LAYOUT } from "./layers.js";

/** A test is named by its file and the start of its title. */
const inFile = (path: string) => (title: string) => ({ path: `${path}.test.ts`, title });
const here = inFile("test/house/security");
const model = inFile("test/server/auth/threat-model");
const matrix = inFile("test/server/auth/matrix.search");
const weaknesses = inFile("test/server/auth/weaknesses");
const logins = inFile("test/server/auth/logins.system");
const catchUp = inFile("test/server/auth/first-catch-up");
const limits = inFile("test/server/auth/user-limits");
const guesses = inFile("src/server/etcd/auth/logins");
const peers = inFile("src/library/node/network/secure-links.system");
const snapshot = inFile("test/system/cli/snapshot");
const backup = inFile("test/format/backup.system");
const packed = inFile("test/system/package");
const discovery = inFile("test/system/cluster/discovery");
const SECURING = inFile("test/system/securing")("Securing a cluster can be followed");
const EVERY_METHOD = matrix("every method is for anyone, for users or for root");
const CERTIFICATE = weaknesses("CVE-2018-16886");
const REVOKED = inFile("test/server/listener/revocation")("a revocation ends a watch");
const sqlModel = inFile("test/system/cli/sql-threat-model");
const ARCHIVE = sqlModel("the archive keeps a deleted row");
const ROUTES = inFile("src/library/admin/routes")("admin rights");
const SQL_ADMIN = inFile("test/system/cli/admin")("with synod sql serve, only the admin token");
const NEEDS_TOKEN = inFile("src/sqlite/create-database/create-database.system")("the port needs the token");
const READ_ONLY = inFile("src/database/connect-database")("a read-only token changes nothing");
const ROTATION = inFile("test/system/cli/sql-service")("no call fails in a rolling restart");
const ETCD_METRICS = inFile("test/server/listener/http")("HTTP/2 gives the same answers");
const supervisor = inFile("test/volume/supervisor.system");
const supervisors = inFile("test/volume/cluster.system");
const WITH_USER = supervisor("with --user");

/** It claims nothing that Synod does. */
const ADVICE = null;

/** By their first words, in the order of the page. */
const CLAIMS: Record<string, ReturnType<typeof here>[] | typeof ADVICE> = {
  "By default, the etcd server trusts everyone": [model("by default, anyone may")],
  "It listens only on localhost": [
    inFile("src/cli/etcd/serve/serve-plan")("without settings, a single member"),
  ],
  "This page is about": [SECURING],
  "Synod has no address": ADVICE,
  "Report a weakness": ADVICE,
  "Do not post": ADVICE,
  "Fixes go into": ADVICE,

  "plain TCP": [peers("a cluster can change to TLS")],
  "the servers refuse that": [inFile("src/cli/sql/server/plan")("no setting for a cluster")],
  "give the members": [peers("without TLS"), discovery("a cluster forms, grows")],
  "no TLS and no login": [model("by default, anyone may")],
  "turn on both": [SECURING],
  "needs a token": [sqlModel("it does not start without"), NEEDS_TOKEN],
  "add TLS": [inFile("test/system/cli/sql-server")("it serves TLS")],
  "needs the admin token": [ROUTES],
  "set its option tls": [inFile("test/system/objects-admin-port")("a replica takes the port over")],
  "asks for no token": [ARCHIVE, ETCD_METRICS],
  "keep it on a private network": ADVICE,

  "read or change traffic": [model("with TLS a relay sees no value"), peers("without TLS")],
  "drop and delay it": [inFile("verify/sim/runs/run.search")("five seeds run without a violation")],
  "read or change keys": [
    EVERY_METHOD,
    inFile("test/server/auth/open-calls")("what is open without a login"),
  ],
  "tell which users exist": [
    logins("passwords: hashes from elsewhere"),
    guesses("a wrong password costs the same"),
    guesses("the pauses do not tell"),
  ],
  "read /metrics": [model("without a login, one sees"), EVERY_METHOD],
  "guess passwords": [guesses("wrong guesses take ever longer"), guesses("a client that does not wait")],
  "use up the port's limits": [
    inFile("test/server/listener/port.system")("at the limit, idle connections make room"),
  ],
  "be accepted as a member": [peers("by another CA"), peers("self-signed"), peers("without TLS")],
  "open connections": [inFile("src/library/node/network/tcp-network-faults")("the number of connections")],
  "use keys outside its roles": [matrix("users may do exactly"), weaknesses("revoked watch")],
  "see revisions, members, alarms and sizes": [EVERY_METHOD],
  "revoke a lease": [model("a user can revoke the lease")],
  "fill the store": [model("a user can use up the quota")],
  "crowd out others": [limits("watches count"), limits("calls and open streams"), limits("the leases")],
  "use it once its user has a new password": [weaknesses("old token"), logins("a token ends with its user")],
  "act as that user until then.": [logins("a simple token works on every member")],
  "Using a simple token extends it": [logins("a simple token ends unless it is used")],
  "use it once it is in --client-crl-file": [REVOKED, CERTIFICATE],
  "act as that user until then": [CERTIFICATE],
  "run SQL": [NEEDS_TOKEN, ROUTES, ARCHIVE],
  "ask the probes": [ROUTES],
  "change data, take the write lock": [READ_ONLY],
  "download a backup": [ROUTES],
  "read every table": [READ_ONLY, ROUTES],
  "see or kill": [ROUTES, SQL_ADMIN],
  "go on once the token": [inFile("src/database/port")("token removed"), ROTATION],
  "keep using it": [ROTATION],
  "query or change data": [ROUTES, ARCHIVE, ETCD_METRICS],
  "see the metrics": [ROUTES, ARCHIVE, ETCD_METRICS],
  "read the files of the data directory": [
    ARCHIVE,
    snapshot("everything in a data directory is private"),
    snapshot("the status of a backup"),
    inFile("src/server/backup/backup-directory.system")("keeps the newest backups"),
  ],
  "see passwords on command lines": ADVICE,
  "Passwords are stored only": [
    model("a password of one letter"),
    model("neither a member's messages"),
    weaknesses("GHSA-528j-9r78-wffx"),
    SECURING,
  ],
  "Synod has no rules": [model("a password of one letter")],
  "Against a flood": ADVICE,

  "Every member": [model("the leader believes"), discovery("a cluster forms, grows")],
  "Paxos tolerates": [inFile("test/system/cluster/faults")("kill -9 of the"), model("the leader believes")],
  "The same holds": [inFile("src/library/node/discovery-ports.system")("replicas whose certificate")],
  "Whoever can write": [SECURING],
  "Whoever can read a data directory": [snapshot("a stopped member can be saved")],
  "They are not encrypted": [model("a backup shows keys")],
  "auth disable and auth enable": [model("a backup shows keys"), logins("a token ends with its user")],
  "Reading an": [inFile("src/library/node/backup/places")("each recipient can read")],
  "Whoever can read the log archive": [ARCHIVE],
  "It also has data": [ARCHIVE],
  "It is encrypted if": [
    ARCHIVE,
    inFile("src/library/node/backup/archive/piece-format")("the name of a piece"),
  ],
  "The backup or archive that you restore": [
    inFile("test/format/released.system")("a backup of * keeps its keys, its users"),
  ],
  "Its checksums": [backup("any changed byte"), backup("a change is not detected")],
  "Let only the members": ADVICE,
  "Whoever has a full token": [NEEDS_TOKEN],
  "It reaches no file": [inFile("test/system/sqlite-endless")("a statement that never ends")],
  "Whoever has an admin token": [ROUTES],
  "It can download all data": [inFile("test/system/cli/admin")("an operator finds and kills")],
  "synod sql serve refuses": [SQL_ADMIN],
  "The keys that vouch": [logins("JWT: only the configured method and key"), CERTIFICATE],
  "A member of the etcd server": [catchUp("a member that has missed"), catchUp("a member that joins")],
  "Until then": [catchUp("a member that has missed")],
  "One that is cut off": [catchUp("once it has caught up")],
  "A voter that has never": [catchUp("a voter that has never")],

  "A forwarded port is open to all": [supervisors("each port carries a large stream")],
  "A client that has not come through loopback": [supervisors("each port carries a large stream")],
  "The relay port takes only": [supervisors("the relay port takes no stranger")],
  "The mount has nosuid": [WITH_USER],
  "The command inherits no": [WITH_USER, inFile("src/cli/run/command/launch")("the command gets no keys")],
  "Without --user": ADVICE,
  "A supervisor that is root": [inFile("test/volume/surroundings.system")("M12: only the command")],
  "snapshot extract writes nothing": [inFile("test/volume/files.system")("extract writes nothing")],
  "All packages": [packed("adds no other package"), here("only native packages")],
  "To check a release": ADVICE,
  "Its lock file": [here("the bundled packages")],
  "A finding matters": [packed("includes the licence of every bundled package")],
  "The others are tools": [here("only native packages")],
  "A fix needs": ADVICE,
  "TLS comes from Node.js": ADVICE,
};

/** Headings, commands, and a table's first row and column claim nothing. */
function claimsOf(page: string): string[] {
  return page
    .replace(/^```[\s\S]*?^```|^#.*|^\|.*\n\|-.*/gm, "")
    .replace(/^\|[^|]*(.*)/gm, (_, cells: string) => cells.replaceAll(";", "|"))
    .replace(/\]\(.*?\)|[[*`]/g, "")
    .split(/\||\n\n|\n- |(?<=[.?!])\s/)
    .map((claim) => claim.replace(/\s+/g, " ").trim().replace(/^- /, ""))
    .filter((claim) => claim !== "");
}

test("every claim of SECURITY.md has an entry, and every entry a claim", () => {
  const starts = Object.keys(CLAIMS);
  const claims = claimsOf(readText("SECURITY.md"));
  assert.deepEqual(
    claims.map((claim) => starts.find((start) => claim.startsWith(start)) ?? claim),
    starts,
  );
});

test("the tests that the entries name exist", () => {
  for (const { path, title } of Object.values(CLAIMS).flatMap((tests) => tests ?? [])) {
    const source = readText(path)
      .replace(/\$\{\w+\}/g, "*")
      .replaceAll("`", '"');
    assert.ok(
      source.replace(/test\(\s+/g, "test(").includes(`test("${title}`),
      `${path} has no test "${title}"`,
    );
  }
});

/** Each as its name and version. */
const BUNDLED = [...readText("dist/src/packages/LICENSES.txt").matchAll(/^(\S+ \d+\.\d+\.\d.*):$/gm)].flatMap(
  ([, list]) => list!.split(", ").map((one) => one.split(" ")),
);

test("only native packages, Drizzle and those of the playground's page are not bundled", () => {
  const others = Object.keys(LAYOUT.packages).filter((name) => !BUNDLED.some(([one]) => one === name));
  assert.deepEqual(
    others.filter((name) => !LAYOUT.packages[name]!.includes("src/playground/page")),
    ["@node-rs/crc32", "ffi-rs", "drizzle-orm"],
  );
});

test("the bundled packages are in the lock file, with their versions, as development dependencies", () => {
  type Lock = { packages: Record<string, { version: string; dev?: true }> };
  const locked = Object.entries((JSON.parse(readText("package-lock.json")) as Lock).packages)
    .filter(([, { dev }]) => dev)
    .map(([path, { version }]) => `${path.split("node_modules/").at(-1)} ${version}`);
  assert.deepEqual(
    BUNDLED.filter((one) => !locked.includes(one.join(" "))),
    [],
  );
});
