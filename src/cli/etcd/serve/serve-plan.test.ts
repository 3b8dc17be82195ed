// Which settings take precedence, and what runs as a result.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { scratchFolder } from "../../../../test/support/scratch-folder.js";
import type { Environment } from "../../variables.js";
import { judgeForeign } from "./foreign-settings.js";
import { planServe, type ServePlan } from "./serve-plan.js";
import { gatherSettings } from "./settings-sources.js";

function plan(flags: Record<string, string>, environment: Environment = {}): ServePlan {
  return planServe(gatherSettings(new Map(Object.entries(flags)), environment).now);
}

test("without settings, a single member runs on localhost, as with etcd", () => {
  const one = plan({});
  assert.deepEqual(
    { ...one, members: one.members.map(({ name, peerUrl }) => `${name}=${peerUrl.text}`) },
    {
      name: "default",
      replica: 1,
      members: ["default=http://localhost:2380"],
      token: "synod-cluster",
      dataDir: "default.synod",
      quorums: {},
      witness: null,
      listenClientUrls: [{ text: "http://localhost:2379", host: "localhost", port: 2379, isSecure: false }],
      advertiseClientUrls: [
        { text: "http://localhost:2379", host: "localhost", port: 2379, isSecure: false },
      ],
      listenPeerUrl: { text: "http://localhost:2380", host: "localhost", port: 2380, isSecure: false },
      otherListenPeerUrls: [],
      listenHttpUrls: [],
      tls: { clients: null, peers: null },
      listenMetricsUrls: [],
      maxRequestBytes: 1_572_864,
      compaction: null,
      backups: null,
      limitFlags: {},
      auth: {
        bcryptCost: 10,
        tokenTtlMs: 300_000,
        jwt: null,
        hasCertificateUsers: false,
        auditLog: { source: "--audit-log", text: "" },
      },
      pings: { minPingIntervalMs: 5_000, pingIntervalMs: 7_200_000, pingTimeoutMs: 20_000 },
      watchProgressMs: 600_000,
      hasGateway: true,
      hasLeaseCheckpoints: false,
      isExisting: false,
      heartbeatMs: 100,
      electionMs: 500,
      leader: {},
      logLevel: "info",
      logFormat: null,
    },
  );
});

test("quorums must have a member in common", () => {
  const members = "a=http://a:2380,b=http://b:2380,c=http://c:2380,d=http://d:2380,e=http://e:2380";
  const quorums = (sizes: Record<string, string>) =>
    plan({ name: "a", "initial-cluster": members, ...sizes }).quorums;
  assert.deepEqual(quorums({}), {});
  assert.deepEqual(quorums({ "quorum-accept": "2" }), { accept: 2 });
  assert.deepEqual(quorums({ "quorum-accept": "2", "quorum-prepare": "4" }), { accept: 2, prepare: 4 });
  assert.throws(
    () => quorums({ "quorum-accept": "2", "quorum-prepare": "3" }),
    /--quorum-accept and --quorum-prepare: .* must add up to at least 6$/,
  );
  for (const text of ["0", "6", "two"]) {
    assert.throws(() => quorums({ "quorum-prepare": text }), /--quorum-prepare: .* use one from 1 to 5$/);
  }
});

test("the leader's lease is a duration or milliseconds, and its drift a percentage or a fraction", () => {
  const leader = (settings: Record<string, string>) => plan(settings).leader;
  assert.deepEqual(leader({ "leader-lease": "1.5s", "leader-lease-drift": "5%", "leader-priority": "7" }), {
    leaderLease: { ms: 1500, drift: 0.05 },
    priority: 7,
  });
  assert.deepEqual(leader({ "leader-lease": "300", "leader-lease-drift": "0.2" }).leaderLease, {
    ms: 300,
    drift: 0.2,
  });
  assert.deepEqual(leader({ "leader-lease": "off" }), { leaderLease: { ms: 0 } });
  assert.throws(() => leader({ "leader-lease": "2" }), /--leader-lease: "2" .* from 100ms to 10s/);
  assert.throws(() => leader({ "leader-lease": "1s", "leader-lease-drift": "10" }), /such as 10% or 0.1$/);
  assert.throws(() => leader({ "leader-lease-drift": "5%" }), /no effect without --leader-lease/);
  assert.throws(() => leader({ "leader-priority": "high" }), /from 0 to 1000$/);
});

test("the witness is one of at least three members", () => {
  const three = "a=http://a:2380,b=http://b:2380,c=http://c:2380";
  const witness = (members: string, name: string) =>
    plan({ name: "a", "initial-cluster": members, witness: name }).witness;
  assert.equal(witness(three, "c"), "c");
  assert.throws(() => witness(three, "d"), /--witness is "d", .* use one of a, b, c$/);
  assert.throws(() => witness("a=http://a:2380,b=http://b:2380", "b"), /needs at least two other members$/);
});

test("switches are on or off", () => {
  assert.equal(plan({ "enable-grpc-gateway": "false" }).hasGateway, false);
  assert.equal(plan({}, { ETCD_ENABLE_GRPC_GATEWAY: "false" }).hasGateway, false);
  assert.throws(() => plan({ "enable-grpc-gateway": "maybe" }), /use true or false/);
});

test("ping times must be durations; as in etcd, 0 means the default, and short progress intervals are raised", () => {
  assert.equal(plan({ "grpc-keepalive-interval": "1m30s" }).pings.pingIntervalMs, 90_000);
  assert.equal(plan({ "watch-progress-notify-interval": "1s" }).watchProgressMs, 1_000);
  assert.equal(plan({ "watch-progress-notify-interval": "10ms" }).watchProgressMs, 100);
  assert.equal(plan({ "grpc-keepalive-timeout": "0" }).pings.pingTimeoutMs, 20_000);
  assert.throws(
    () => plan({ "watch-progress-notify-interval": "241h" }),
    /use a duration from 100ms to 240h/,
  );
  for (const text of ["20ns", "-1s", "20", "soon"]) {
    assert.throws(
      () => plan({ "grpc-keepalive-timeout": text }),
      /use a positive duration, such as 20s or 2h/,
      text,
    );
  }
});

test("replica ids follow the order of the names", () => {
  const cluster = "c=http://h3:2380, a=http://h1:2380,b=http://[::1]:2380/";
  const ids = ["a", "b", "c"].map((name) => plan({ name, "initial-cluster": cluster }).replica);
  assert.deepEqual(ids, [1, 2, 3]);
  const b = plan({ name: "b", "initial-cluster": cluster });
  assert.deepEqual(b.listenPeerUrl, { text: "http://[::1]:2380", host: "::1", port: 2380, isSecure: false });
  const apart = plan({ name: "b", "initial-cluster": cluster, "listen-peer-urls": "http://0.0.0.0:9" });
  assert.equal(apart.listenPeerUrl.text, "http://0.0.0.0:9");
});

test("lists and URLs may contain common variations", () => {
  const urls = (list: string): string[] =>
    plan({ "listen-client-urls": list, "advertise-client-urls": "http://a:1" }).listenClientUrls.map(
      ({ text }) => text,
    );
  assert.deepEqual(urls(" HTTP://a:1/ ,, http://B:02// , http://a:1,"), ["http://a:1", "http://B:2"]);
  assert.deepEqual(urls("http://localhost:1,http://127.0.0.1:1,http://[::1]:1"), [
    "http://localhost:1",
    "http://[::1]:1",
  ]);
  assert.deepEqual(urls("http://10.0.0.1:1,http://0.0.0.0:1,http://10.0.0.1:2"), [
    "http://0.0.0.0:1",
    "http://10.0.0.1:2",
  ]);
  const three = plan({
    "initial-cluster": "default = http://a:1/ ,\tm2=HTTP://b:1,\nm3=http://c:1 ,",
    "cluster-client-urls": "m2=http://b:2, m2 = http://b:3,",
  });
  assert.deepEqual(
    three.members.map(({ name, peerUrl, clientUrls }) => [name, peerUrl.text, clientUrls.length]),
    [
      ["default", "http://a:1", 1],
      ["m2", "http://b:1", 2],
      ["m3", "http://c:1", 0],
    ],
  );
});

test("a short election timeout makes heartbeats faster, unless their interval is given", () => {
  const intervals = ["250", "333", "5000"].map((ms) => plan({ "election-timeout": ms }).heartbeatMs);
  assert.deepEqual(intervals, [50, 66, 100]);
  assert.throws(() => plan({ "election-timeout": "249" }), /five times .*: 250 ms/);
  assert.throws(() => plan({ "election-timeout": "250", "heartbeat-interval": "100" }), /: 500 ms/);
});

test("a single member can have any address; slower heartbeats raise the election timeout", () => {
  const alone = plan({ "listen-peer-urls": "http://0.0.0.0:1", "heartbeat-interval": "300" });
  assert.deepEqual([alone.members[0]!.peerUrl.text, alone.electionMs], ["http://localhost:1", 1500]);
  const flags = {
    "initial-cluster": "default=http://0.0.0.0:1",
    "advertise-client-urls": "http://0.0.0.0:2",
  };
  assert.equal(plan(flags).members[0]!.peerUrl.text, "http://0.0.0.0:1");
});

test("SYNOD_ variables take precedence over the file, and that over ETCD_ variables", () => {
  const directory = scratchFolder();
  const file = join(directory, "synod.yaml");
  writeFileSync(file, "name: from-file\ndata-dir: from-file\nlog-level:\n");
  const environment = {
    ETCD_CONFIG_FILE: file,
    ETCD_NAME: "from-etcd",
    ETCD_LOG_LEVEL: "DEBUG",
    ETCD_HEARTBEAT_INTERVAL: "20\r",
    SYNOD_DATA_DIR: "from-synod",
    SYNOD_HEARTBEAT_INTERVAL: "",
  };
  const { name, dataDir, logLevel, heartbeatMs } = plan({}, environment);
  assert.deepEqual([name, dataDir, logLevel, heartbeatMs], ["from-file", "from-synod", "debug", 20]);
});

test("flags take precedence over the environment, that over the file, and that over the defaults", () => {
  const directory = scratchFolder();
  const file = join(directory, "synod.yaml");
  writeFileSync(
    file,
    `name: from-file
data-dir: file-dir
heartbeat-interval: 20
listen-client-urls: [http://h:1, "http://h:2"]
client-transport-security: { cert-file: "", auto-tls: false }
log-level:
`,
  );
  const environment = { SYNOD_NAME: "from-env", SYNOD_DATA_DIR: "env-dir", SYNOD_LOG_LEVEL: "" };
  const mixed = plan({ "config-file": file, name: "from-flag" }, environment);
  assert.deepEqual(
    [
      mixed.name,
      mixed.dataDir,
      mixed.heartbeatMs,
      mixed.logLevel,
      mixed.listenClientUrls.map(({ port }) => port),
    ],
    ["from-flag", "env-dir", 20, "info", [1, 2]],
  );
  assert.equal(plan({}, { SYNOD_CONFIG_FILE: file }).name, "from-file");
});

const texts = (urls: readonly { readonly text: string }[]): string[] => urls.map(({ text }) => text);

test("a file as k3s and RKE2 write it takes effect", () => {
  const file = join(scratchFolder(), "config");
  writeFileSync(
    file,
    `initial-advertise-peer-urls: http://10.0.0.1:2380
listen-peer-urls: http://127.0.0.1:2380,http://10.0.0.1:2380
listen-client-http-urls: http://127.0.0.1:2382
experimental-watch-progress-notify-interval: 5000000000
grpc-keepalive-timeout: 1500000000
downgrade-check-time: 5000000000
corrupt-check-time: 0
experimental-initial-corrupt-check: true
`,
  );
  const settings = gatherSettings(new Map([["config-file", file]]), {}).now;
  assert.deepEqual(judgeForeign(settings), { refusals: [], notes: [] });
  const { watchProgressMs, pings, listenHttpUrls, listenPeerUrl, otherListenPeerUrls } = planServe(settings);
  assert.deepEqual([watchProgressMs, pings.pingTimeoutMs], [5000, 1500]);
  assert.deepEqual(texts([...listenHttpUrls, listenPeerUrl, ...otherListenPeerUrls]), [
    "http://127.0.0.1:2382",
    "http://10.0.0.1:2380",
    "http://127.0.0.1:2380",
  ]);
  assert.throws(
    () => plan({ "listen-client-http-urls": "http://127.0.0.1:2379" }),
    /is set for both gRPC and/,
  );
});

test("old names take effect, unless the current one is in the same or a stronger source", () => {
  const old = "experimental-watch-progress-notify-interval";
  const current = "watch-progress-notify-interval";
  assert.equal(plan({ [old]: "1s" }, { ETCD_WATCH_PROGRESS_NOTIFY_INTERVAL: "2s" }).watchProgressMs, 1000);
  assert.equal(plan({ [current]: "2s", [old]: "1s" }).watchProgressMs, 2000);
  assert.deepEqual([plan({ debug: "true" }).logLevel, plan({ debug: "false" }).logLevel], ["debug", "info"]);
  const secure = { "listen-peer-urls": "https://a:1", "peer-auto-tls": "true" };
  const { tls } = plan(secure, { ETCD_EXPERIMENTAL_PEER_SKIP_CLIENT_SAN_VERIFICATION: "true" });
  assert.equal(tls.peers?.skipAddressCheck, true);
});

test("lease checkpoints are turned on by etcd's old flag and by its feature gate", () => {
  const isOn = (gates: string) => plan({ "feature-gates": gates }).hasLeaseCheckpoints;
  assert.ok(plan({ "experimental-enable-lease-checkpoint": "true" }).hasLeaseCheckpoints);
  assert.ok(plan({}, { ETCD_FEATURE_GATES: "LeaseCheckpoint=true" }).hasLeaseCheckpoints);
  assert.ok(isOn("LeaseCheckpointPersist=true, LeaseCheckpoint = True"));
  assert.ok(isOn("AllAlpha=true"));
  assert.ok(!isOn("LeaseCheckpoint=false,AllAlpha=true"));
  assert.ok(!isOn("LeaseCheckpointPersist=true"));
  assert.throws(() => isOn("LeaseCheckpoint=yes"), /--feature-gates: "yes" is not valid; use true or false/);
});

test("clients can use Unix sockets, which are advertised only if there is no port", () => {
  const both = plan({ "listen-client-urls": "unix:///run/a,unix://localhost:2379,http://localhost:2379" });
  assert.deepEqual(
    both.listenClientUrls.map(({ path }) => path),
    ["/run/a", "localhost:2379", undefined],
  );
  assert.deepEqual(texts(both.advertiseClientUrls), ["http://localhost:2379"]);
  assert.deepEqual(texts(plan({ "listen-client-urls": "unix://a" }).advertiseClientUrls), ["unix://a"]);
  assert.throws(() => plan({ "listen-client-urls": "unixs://a" }), /requires a certificate/);
  assert.throws(() => plan({ "listen-client-urls": `unix://${"a".repeat(108)}` }), /at most 107 bytes/);
  assert.throws(() => plan({ "listen-peer-urls": "unix://a" }), /which only clients can use/);
});

test("0.0.0.0 covers the addresses of IPv6", () => {
  const flags = { "listen-client-urls": "http://[::1]:1,http://0.0.0.0:1,http://[::]:1" };
  const { listenClientUrls } = plan({ ...flags, "advertise-client-urls": "http://a:1" });
  assert.deepEqual(texts(listenClientUrls), ["http://0.0.0.0:1"]);
});

test("a member can have several peer URLs, in any order", () => {
  const flags = { name: "a", "initial-cluster": "a=http://y:1,b=http://b:1,a=http://x:1" };
  const advertising = (urls: string): ServePlan => plan({ ...flags, "initial-advertise-peer-urls": urls });
  const { members, listenPeerUrl, otherListenPeerUrls } = advertising("http://y:1,http://x:1");
  assert.deepEqual(
    members.map(({ peerUrls }) => texts(peerUrls)),
    [["http://x:1", "http://y:1"], ["http://b:1"]],
  );
  assert.deepEqual(texts([listenPeerUrl, ...otherListenPeerUrls]), ["http://x:1", "http://y:1"]);
  assert.throws(() => advertising("http://x:1"), /they must be the same/);
  assert.throws(() => advertising("http://x:1,https://y:1"), /use one scheme/);
});

test("limits that ask for nothing in etcd are like no flag, and others must be whole numbers", () => {
  const flagsOf = (quota: string) =>
    plan({ "max-txn-ops": "1024" }, { ETCD_QUOTA_BACKEND_BYTES: quota }).limitFlags;
  for (const none of ["", "0", "-1"]) assert.deepEqual(flagsOf(none), { "max-txn-ops": 1024 });
  assert.equal(flagsOf("9223372036854775807")["quota-backend-bytes"], Number.MAX_SAFE_INTEGER);
  assert.throws(
    () => flagsOf("8GB"),
    /ETCD_QUOTA_BACKEND_BYTES: "8GB" is not a valid limit; use a whole number/,
  );
});

test("scheduled backups need a directory outside the data directory, an interval and a number", () => {
  const hourly = { directory: "data-backups", intervalMs: 3_600_000, keep: 24, recipients: [] };
  assert.deepEqual(plan({ "data-dir": "data", "backup-dir": "data-backups" }).backups, hourly);
  assert.equal(plan({ "backup-dir": "", "backup-keep": "3" }).backups, null);
  assert.equal(plan({ "data-dir": ".", "backup-dir": "s3://b/p" }).backups?.directory, "s3://b/p");
  assert.throws(() => plan({ "backup-dir": "gs://b/p" }), /must have the form s3:/);
  assert.throws(() => plan({ "backup-dir": "b", "backup-recipient": "" }), /not a public key of age/);
  assert.throws(() => plan({ "backup-keep": "3" }), /--backup-keep requires --backup-dir/);
  assert.throws(() => plan({ "data-dir": "data", "backup-dir": "./data/b" }), /is in the data directory/);
  for (const text of ["0", "60", "-1h", "500ms"])
    assert.throws(() => plan({ "backup-dir": "b", "backup-interval": text }), /not a valid interval/);
  for (const text of ["0", "-1", "1.5"])
    assert.throws(() => plan({ "backup-dir": "b", "backup-keep": text }), /not a valid number of backups/);
});
