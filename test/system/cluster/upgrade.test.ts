// Three real processes under load are upgraded, one after the other, to a release that pretends to be newer. It
// computes digests differently and writes commands that this release cannot read, but not before all members know them.
import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { PROTOCOL_VERSION } from "../../../src/library/wire/handshake.js";
import { type Patch, patchedRelease } from "./patched-release.js";
import { Processes, sleep } from "./processes.js";
import { Workload } from "./workload.js";

const NOW = PROTOCOL_VERSION;
const NEXT = NOW + 1;

/** Usually, digests are 1,024 slots apart. */
const DIGEST_INTERVAL = 16;
const OFTEN: Patch = [
  "paxos/cluster/genesis.js",
  "DEFAULT_DIGEST_INTERVAL = 1024",
  `DEFAULT_DIGEST_INTERVAL = ${DIGEST_INTERVAL}`,
];

const IS_RAISED = `globalThis.versionInForce() > ${NOW}`;
const NEWER: readonly Patch[] = [
  ["library/wire/handshake.js", `PROTOCOL_VERSION = ${NOW};`, `PROTOCOL_VERSION = ${NEXT};`],
  [
    "library/wire/handshake.js",
    "const RELEASES = new Map([",
    `const RELEASES = new Map([[${NEXT}, "Synod 99.0.0"],`,
  ],
  [
    "library/replica/state/executor.js",
    "this.checkVersion(options.roster);",
    "this.checkVersion(options.roster); globalThis.versionInForce = () => versionInForce(this.roster);",
  ],
  [
    "library/replica/state/executor.js",
    "this.#noted = value;",
    `if (${IS_RAISED}) value.digest = Math.floor(value.digest / 2); this.#noted = value;`,
  ],
  ["server/kv/requests/codec.js", "KINDS[kind];", `kind === "put" && ${IS_RAISED} ? 99 : KINDS[kind];`],
  [
    "server/kv/requests/codec.js",
    "command.request, KIND_PUT)",
    `command.request, ${IS_RAISED} ? 99 : KIND_PUT)`,
  ],
  ["server/kv/requests/codec.js", "case KIND_PUT:", "case 99: case KIND_PUT:"],
];

type Command = readonly [string, ...string[]];
let folder: string;
let present: Command;
let newer: Command;

before(() => {
  folder = mkdtempSync(join(tmpdir(), "synod-releases-"));
  const command = (name: string, patches: readonly Patch[]): Command => {
    return [process.execPath, patchedRelease(join(folder, name), patches), "serve"];
  };
  present = command("present", [OFTEN]);
  newer = command("newer", [OFTEN, ...NEWER]);
});

after(() => rmSync(folder, { recursive: true, force: true }));

async function until(what: string, condition: () => boolean | Promise<boolean>): Promise<void> {
  for (let waits = 0; !(await condition()); waits += 1) {
    assert.ok(waits < 1500, `never: ${what}`);
    await sleep(20);
  }
}

/** The protocol version that the data directory of member `i` names. */
function versionOf(cluster: Processes, i: number): number {
  const [line] = readFileSync(join(cluster.dataDir(i), "identity"), "utf8").split("\n");
  return (JSON.parse(line!) as { version: number }).version;
}

async function appliedBy(cluster: Processes, i: number): Promise<number> {
  const found = /^etcd_server_proposals_applied_total(?:\{[^}]*\})? (\d+)$/m.exec(await cluster.metrics(i));
  return Number(found?.[1] ?? 0);
}

/** Waits until all members have compared their states again. */
async function compareStates(cluster: Processes): Promise<void> {
  await Promise.all(
    cluster.members.map(async (_, i) => {
      const wanted = (await appliedBy(cluster, i)) + 3 * DIGEST_INTERVAL;
      await until("enough commands are executed", async () => (await appliedBy(cluster, i)) >= wanted);
    }),
  );
  for (const { name, output } of cluster.members) assert.doesNotMatch(output, /differs? from/, name);
}

test("members are upgraded one after the other, and no put at the others fails", async () => {
  const cluster = await Processes.start(3, { command: present });
  try {
    const workload = new Workload(cluster);
    const install = async (release: Command, i: number, signal: NodeJS.Signals) => {
      const earlier = workload.failures.map((failures) => failures.length);
      await cluster.signal(i, signal);
      cluster.launch(i, release);
      await cluster.ready();
      await workload.servedBy(i);
      for (const [other, failures] of workload.failures.entries()) {
        if (other !== i) assert.deepEqual(failures.slice(earlier[other]!), [], `puts at member ${other + 1}`);
      }
    };
    // The second one goes back once.
    for (const [i, release, signal] of [
      [0, newer, "SIGTERM"],
      [1, newer, "SIGKILL"],
      [1, present, "SIGTERM"],
      [1, newer, "SIGTERM"],
    ] as const) {
      await install(release, i, signal);
      await compareStates(cluster);
      for (const member of [0, 1, 2]) assert.equal(versionOf(cluster, member), NOW);
    }
    await install(newer, 2, "SIGKILL");
    await until("the version is raised", () => [0, 1, 2].every((i) => versionOf(cluster, i) === NEXT));
    await compareStates(cluster);

    await cluster.signal(0, "SIGTERM");
    cluster.launch(0, present);
    const member = cluster.members[0]!;
    await once(member.process!, "exit");
    assert.match(member.output, /this release of Synod is too old .*: install Synod 99\.0\.0 or a later one/);
    cluster.launch(0, newer);
    await cluster.ready();
    await workload.servedBy(0);
    await compareStates(cluster);
    await workload.stop();
    await workload.check();
  } finally {
    await cluster.close();
  }
});
