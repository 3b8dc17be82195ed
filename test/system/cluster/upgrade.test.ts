// Three real processes under load are upgraded, one after the other: from the last release to this one, and from this
// one to a release that pretends to be newer. That one computes digests differently and writes commands that this
// release cannot read, but not before all members know them.

import assert from "node:assert/strict";
import { readFileSync, rmSync } from "node:fs";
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
import { earlierRelease, PREVIOUS_RELEASE, RELEASES } from "./earlier-release.js";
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
    replace: `const RELEASES = new Map([[${NEXT}, "Synod 99.0.0"],`,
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

interface Release {
  readonly command: readonly [string, ...string[]];
  /** The newest protocol version that it knows. */
  readonly version: number;
}

function releaseAt(program: string, version: number): Release {
  return { command: [process.execPath, program, "serve"], version };
}

function released(name: keyof typeof RELEASES): Release {
  return releaseAt(earlierRelease(name), RELEASES[name].version);
}

/** The protocol version that the data directory of member `i` names. */
function versionOf(cluster: RealCluster, i: number): number {
  const [line] = readFileSync(join(cluster.dataDir(i), "identity"), "utf8").split("\n");
  return (JSON.parse(line!) as { version: number }).version;
}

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

test("a cluster of 0.4.0 is not rolled, but started whole, and then waits until a lost member is removed", async (t) => {
  const old = released("0.4.0");
  const present = { command: releaseAt(PROGRAM, NOW).command };
  const env = { SYNOD_PEER_SECRET: "a secret that only the members know" };
  const cluster = await RealCluster.start(3, { command: old.command, discovers: true, env });
  t.after(() => cluster.close());
  const synod = (...args: string[]) => startSynod([...args, "--endpoints", cluster.endpoint(0)]).succeeded();
  const logs = (i: number, pattern: RegExp) =>
    until(
      () => pattern.test(cluster.members[i]!.output),
      () => cluster.outputs,
      WAIT,
    );
  await until(() => [0, 1, 2].every((i) => versionOf(cluster, i) === old.version));
  await synod("put", "color", "blue");

  await cluster.signal(0, "SIGTERM");
  cluster.launch(0, present);
  await logs(0, /it runs Synod 0\.4\.0, .* first upgrade all members to Synod 0\.6\.0, or stop all/);
  await cluster.restart(0, { command: old.command });
  await synod("put", "shape", "round");

  const members = await synod("member", "list");
  await cluster.signal(2, "SIGKILL");
  rmSync(cluster.dataDir(2), { recursive: true });
  cluster.launch(2, present);
  await logs(2, /cannot join the member at \S+ it runs Synod 0\.4\.0/);
  assert.equal(await synod("member", "list"), members);

  for (const i of [2, 1, 0]) await cluster.signal(i, "SIGKILL");
  for (const i of [0, 1]) cluster.launch(i, present);
  await cluster.leader();
  await logs(1, /takes no commands until its upgrade is complete, and waits for member replica-3 /);
  assert.match(await synod("get", "shape"), /round/);
  assert.equal(versionOf(cluster, 0), old.version);
  for (const route of ["health", "readyz"]) {
    const answer = await fetch(`http://${cluster.endpoint(0)}/${route}`);
    assert.equal(answer.status, 503);
    assert.match(await answer.text(), /takes no commands until its upgrade is complete/);
  }
  await synod("member", "remove", "replica-3");
  await synod("put", "shape", "square");
  assert.match(await synod("get", "color"), /blue/);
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
