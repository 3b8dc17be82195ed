// Three real processes under load are upgraded, one after the other: from the last release to this one, and from this
// one to a release that pretends to be newer. That one computes digests differently and writes commands that this
// release cannot read, but not before all members know them.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { PROTOCOL_VERSION } from "../../../src/base/protocol-versions.js";
import { CertificateFolder } from "../../../src/transport/tls/certificates-for-tests.js";
import { PROGRAM } from "../../support/checkout.js";
import { addUser, callGateway, enableAuth, logIn } from "../../support/gateway-calls.js";
import { type Edit, patchedTree } from "../../support/patched-tree.js";
import { startSynod } from "../../support/process.js";
import { RealCluster } from "../../support/real-cluster.js";
import { scratchFolder } from "../../support/scratch-folder.js";
import { until } from "../../support/until.js";
import { PREVIOUS_RELEASE } from "./earlier-release.js";
import { type Release, releaseAt, released, versionOf } from "./server-releases.js";
import { Workload } from "./workload.js";

const NOW = PROTOCOL_VERSION;
const NEXT = NOW + 1;

/** How many slots apart the digests are: usually, and in the patched releases. */
const USUAL_INTERVAL = 1024;
const SHORT_INTERVAL = 16;
const OFTEN: Edit = {
  file: "src/paxos/cluster/genesis.ts",
  find: `DEFAULT_DIGEST_INTERVAL = ${USUAL_INTERVAL}`,
  replace: `DEFAULT_DIGEST_INTERVAL = ${SHORT_INTERVAL}`,
};

/** The usual interval takes long on a busy machine. */
const WAIT = { timeoutMs: 300_000, everyMs: 250 };

const IS_RAISED = `globalThis.versionInForce() > ${NOW}`;
const NEWER: readonly Edit[] = [
  {
    file: "src/base/protocol-versions.ts",
    find: `PROTOCOL_VERSION = ${NOW};`,
    replace: `PROTOCOL_VERSION = ${NEXT};`,
  },
  {
    file: "src/base/protocol-versions.ts",
    find: "const RELEASES = new Map([",
    replace: `const RELEASES = new Map([[${NEXT}, "99.0.0"],`,
  },
  {
    file: "src/library/replica/state/executor.ts",
    find: "this.checkVersion(options.roster);",
    replace:
      "this.checkVersion(options.roster); globalThis.versionInForce = () => versionInForce(this.roster);",
  },
  {
    file: "src/library/replica/state/executor.ts",
    find: "this.#noted = value;",
    replace: `if (${IS_RAISED}) value.digest = Math.floor(value.digest / 2); this.#noted = value;`,
  },
  {
    file: "src/server/kv/requests/codec.ts",
    find: "KINDS[kind];",
    replace: `kind === "put" && ${IS_RAISED} ? 99 : KINDS[kind];`,
  },
  {
    file: "src/server/kv/requests/codec.ts",
    find: "command.request, KIND_PUT)",
    replace: `command.request, ${IS_RAISED} ? 99 : KIND_PUT)`,
  },
  { file: "src/server/kv/requests/codec.ts", find: "case KIND_PUT:", replace: "case 99: case KIND_PUT:" },
];

async function appliedBy(cluster: RealCluster, i: number): Promise<number> {
  return (await cluster.metric(i, "etcd_server_proposals_applied_total")) || 0;
}

/** Waits until all members are past the next multiple of `interval`, and checks that none has found a difference. */
async function compareStates(cluster: RealCluster, interval = SHORT_INTERVAL): Promise<void> {
  await Promise.all(
    cluster.members.map(async (_, i) => {
      const next = (Math.floor((await appliedBy(cluster, i)) / interval) + 1) * interval;
      // Some more slots, during which the digests reach the others.
      const wanted = next + 50;
      await until(
        async () => (await appliedBy(cluster, i)) >= wanted,
        () => cluster.outputs,
        WAIT,
      );
    }),
  );
  for (const { name, output } of cluster.members) assert.doesNotMatch(output, /differs? from/, name);
}

/**
 * Checks that no put at the other members fails while one is replaced, and that the states stay equal. It waits only
 * once for a digest at `interval`, while both releases run, because the usual interval takes long.
 */
async function upgrade(
  cluster: RealCluster,
  workload: Workload,
  older: Release,
  newer: Release,
  interval = SHORT_INTERVAL,
): Promise<void> {
  const install = async (release: Release, i: number, signal: NodeJS.Signals) => {
    const earlier = workload.failures.map((failures) => failures.length);
    await cluster.signal(i, signal);
    await cluster.restart(i, { command: release.command });
    await workload.servedBy([i]);
    for (const [other, failures] of workload.failures.entries()) {
      if (other !== i) assert.deepEqual(failures.slice(earlier[other]!), [], `puts at member ${other + 1}`);
    }
  };
  // The second one goes back once.
  for (const [i, release, signal] of [
    [0, newer, "SIGTERM"],
    [1, newer, "SIGKILL"],
    [1, older, "SIGTERM"],
    [1, newer, "SIGTERM"],
  ] as const) {
    await install(release, i, signal);
    await compareStates(cluster, i === 0 ? interval : SHORT_INTERVAL);
    for (const member of [0, 1, 2]) assert.equal(versionOf(cluster, member), older.version);
  }
  await install(newer, 2, "SIGKILL");
  await until(() => [0, 1, 2].every((i) => versionOf(cluster, i) === newer.version));
  await compareStates(cluster);
}

/** One by a command and one by a flag. The preferred member takes over without a failed put, and is then killed. */
async function turnOnLeaseAndPriority(cluster: RealCluster, workload: Workload): Promise<void> {
  const leader = (...args: string[]) =>
    startSynod(["leader", ...args, "--endpoints", cluster.endpoint(0)]).succeeded();
  assert.match(
    await leader("lease", "400ms", "--drift", "20%"),
    /^lease: 400ms, for clocks that drift up to 20%$/m,
  );
  await cluster.restart(2, {
    flags: [...(cluster.members[2]!.launch.flags ?? []), "--leader-priority", "5"],
  });
  await workload.servedBy([0, 1, 2]);
  const failures = workload.failures.map(({ length }) => length);
  for (const [i, priority] of [
    [2, 5],
    [1, 9],
  ] as const) {
    if (i === 1) await leader("priority", "replica-2", "9");
    await until(
      async () => (await cluster.leader()) === i,
      () => cluster.outputs,
      WAIT,
    );
    assert.match(await leader("show"), new RegExp(`^replica-${i + 1}: priority ${priority}`, "m"));
  }
  await workload.servedBy([0, 1, 2]);
  assert.deepEqual(
    workload.failures.map(({ length }) => length),
    failures,
  );
  // A member that grants leases has this format of the promise.
  await until(() => readFileSync(join(cluster.dataDir(0), "promise-a"))[8] === 3);
  await cluster.signal(1, "SIGKILL");
  await workload.servedBy([0, 2]);
  await cluster.restart(1);
}

/** Afterwards, the cluster must have everything that it has acknowledged. */
async function underLoad(cluster: RealCluster, work: (workload: Workload) => Promise<void>): Promise<void> {
  const workload = new Workload(cluster);
  try {
    await work(workload);
  } finally {
    await workload.stop();
  }
  await workload.check();
}

/** Restarts all members so that they use only TLS with each other. */
async function restartWithTls(cluster: RealCluster, certificates: CertificateFolder): Promise<void> {
  const { cert, key } = await certificates.issueFiles("member");
  for (const i of cluster.members.keys()) await cluster.signal(i, "SIGTERM");
  for (const i of cluster.members.keys()) {
    const flags = [
      ...["--initial-cluster", cluster.initialCluster()],
      ...["--listen-peer-urls", cluster.peerUrl(i), "--initial-advertise-peer-urls", cluster.peerUrl(i)],
      ...["--peer-cert-file", cert, "--peer-key-file", key, "--peer-trusted-ca-file", certificates.caFile],
    ].map((flag) => flag.replaceAll("http://", "https://"));
    cluster.launch(i, { flags });
  }
  await cluster.ready();
}

test("members of the previous release are upgraded one after the other, and no put at the others fails", async (t) => {
  const old = released(PREVIOUS_RELEASE);
  const present = releaseAt(PROGRAM, NOW);
  const cluster = await RealCluster.start(3, { command: old.command });
  t.after(() => cluster.close());
  await restartWithTls(cluster, await CertificateFolder.make(t));
  await underLoad(cluster, async (workload) => {
    // So that the old release has written something on its own.
    await compareStates(cluster);
    await upgrade(cluster, workload, old, present);
    await turnOnLeaseAndPriority(cluster, workload);
  });
});

test("so they are with discovery, a leader lease, a quota and users", async (t) => {
  const old = released(PREVIOUS_RELEASE);
  const cluster = await RealCluster.start(3, {
    command: old.command,
    discovers: true,
    env: { SYNOD_PEER_SECRET: "a secret that only the members know" },
    flags: ["--leader-lease", "400ms", "--quota-backend-bytes", "1000000000"],
  });
  t.after(() => cluster.close());
  const app = { name: "app", password: "secret" };
  await until(() => [0, 1, 2].every((i) => versionOf(cluster, i) === old.version));
  await addUser(cluster.endpoint(0), app, "app/");
  await underLoad(cluster, async (workload) => {
    await compareStates(cluster);
    await upgrade(cluster, workload, old, releaseAt(PROGRAM, NOW), USUAL_INTERVAL);
  });
  // The workload does not log in, so this waits for its end.
  await enableAuth(cluster.endpoint(0));
  await callGateway(
    cluster.endpoint(1),
    "kv/put",
    { key: btoa("app/a") },
    await logIn(cluster.endpoint(1), app),
  );
});

test("members are upgraded to a newer protocol version in the same way, and then cannot go back", async (t) => {
  const folder = scratchFolder();
  const present = releaseAt(patchedTree([OFTEN], folder).program, NOW);
  const newer = releaseAt(patchedTree([OFTEN, ...NEWER], folder).program, NEXT);
  const cluster = await RealCluster.start(3, { command: present.command });
  t.after(() => cluster.close());
  await underLoad(cluster, async (workload) => {
    await upgrade(cluster, workload, present, newer);

    await cluster.signal(0, "SIGTERM");
    const refused = cluster.launch(0, { command: present.command });
    await refused.ended;
    assert.match(
      refused.output,
      /this release of Synod is too old .*: install Synod 99\.0\.0 or a later one/,
    );
    await cluster.restart(0, { command: newer.command });
    await workload.servedBy([0]);
    await compareStates(cluster);
  });
});
