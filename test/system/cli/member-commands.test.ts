// The `member` commands as operators use them: with names, without a majority, and by running what they print.
import assert from "node:assert/strict";
import { chmodSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { PROGRAM } from "../../support/checkout.js";
import { run as runServer } from "../../support/member-cluster.js";
import { type Running, run, start, stopAll } from "../../support/process.js";
import { RealCluster } from "../../support/real-cluster.js";
import { until } from "../../support/until.js";

const ON_A_TERMINAL = { NODE_OPTIONS: "--import=data:text/javascript,process.stdout.isTTY=true" };

const clientOf =
  (endpoint: string, env: NodeJS.ProcessEnv = {}) =>
  (...args: readonly string[]) =>
    run(process.execPath, [PROGRAM, `--endpoints=${endpoint}`, ...args], { env });

/** The commands that an output tells its reader to run. */
const commandsIn = (text: string): string[] => text.match(/(?<=run: |^ {2})synod .*/gm) ?? [];

test("without a majority, the members are shown with a warning, and with the witness and the quorum sizes", async (t) => {
  const { address, replica, cluster } = await runServer(t, { size: 3, witness: "c" });
  await replica.changeQuorums({ accept: 3, prepare: 2 });
  await cluster.kill(cluster.site.machines[2]!);
  await cluster.time.skipUntil(() => replica.status().connected.length === 1);
  const synod = clientOf(address);
  const [list, status, json, quorums, strict] = await Promise.all([
    synod("member", "list"),
    synod("endpoint", "status", "--cluster"),
    synod("member", "list", "-w", "json"),
    synod("member", "quorums", "--show"),
    synod("member", "list", "--consistency=l", "--command-timeout=1s"),
  ]);
  const warning = "Warning: no majority has answered; this is what member a knows, and may be stale\n";
  const notes =
    "Witness: c (not connected) serves no clients\nQuorums: writes need 3 of 3 voting members, elections need 3\n";
  for (const ran of [list, status]) assert.deepEqual([ran.status, ran.stderr], [0, warning + notes]);
  for (const ran of [json, quorums]) assert.deepEqual([ran.status, ran.stderr], [0, warning]);
  assert.match(list.stdout, /^(?:\w+, started, [abc], \S+, \S*, false\n){3}$/);
  assert.match(status.stdout, /^(?:http:\S+, .*\n){2}$/);
  assert.match(json.stdout, /"isWitness":true.*"acceptQuorum":3,"prepareQuorum":2/);
  assert.deepEqual([strict.status, strict.stdout], [1, ""]);
});

test("`member quorums` without options only shows the sizes on a terminal, and resets them in a script", async (t) => {
  const { address, replica } = await runServer(t, { size: 3 });
  await replica.changeQuorums({ accept: 1, prepare: 3 });
  const shown = await clientOf(address, ON_A_TERMINAL)("member", "quorums");
  assert.match(shown.stdout, /^writes need 1 members and survive 2 failures\nelections need 3 /);
  assert.equal((await clientOf(address)("member", "quorums", "--show", "--accept=2")).status, 2);
  assert.equal(replica.status().quorums.accept.size, 1);
  const reset = await clientOf(address)("member", "quorums");
  assert.match(reset.stdout, /^writes need 2 members/);
  assert.match(reset.stderr, /^Warning: .*--majority or --show\n.*--accept=1 --prepare=3 /);
});

test("a name may look like an ID, but the ID of a member comes first", async (t) => {
  const { address, replica, cluster } = await runServer(t, { size: 3 });
  const idOfC = cluster.idOf(3).toString(16);
  await replica.addMember({ name: idOfC, address: "d:1", learner: true });
  await replica.addMember({ name: "cafe", address: "e:1", learner: true });
  const synod = clientOf(address);
  assert.equal((await synod("member", "update", "cafe", "--peer-urls=http://moved:1")).status, 0);
  assert.equal(replica.members().at(-1)!.address, "moved:1");
  assert.equal((await synod("member", "remove", idOfC)).status, 0);
  await cluster.time.skipUntil(() => replica.members().length === 4);
  assert.deepEqual(
    replica.members().map(({ id }) => id),
    [1, 2, 4, 5],
  );
  // This name is a hex number too.
  assert.equal((await synod("move-leader", "b")).status, 0);
  assert.equal(replica.leader, 2);
});

test("what the commands print as the next step works in a shell, with all members on one machine", async (t) => {
  const cluster = await RealCluster.start(1, { spares: 3 });
  t.after(async () => {
    await stopAll();
    await cluster.close();
  });
  const { folder } = cluster;
  writeFileSync(join(folder, "synod"), '#!/bin/sh\nexec "$NODE" "$PROGRAM" "$@"\n');
  chmodSync(join(folder, "synod"), 0o755);
  // For a busy machine.
  const patience = { SYNOD_DIAL_TIMEOUT: "60s", SYNOD_COMMAND_TIMEOUT: "60s" };
  const env = { NODE: process.execPath, PROGRAM, PATH: `${folder}:${process.env.PATH}`, ...patience };
  const shell = (command: string): Running => start("sh", ["-c", `exec ${command}`], { env, cwd: folder });
  const urlOf = (i: number): string => `--peer-urls=${cluster.peerUrl(i)}`;

  // The only member is replaced, because a second one cannot have its name.
  const refused = await clientOf(cluster.endpoint(0), patience)("member", "add", "replica-1", urlOf(1));
  assert.match(refused.stderr, /has the name replica-1 already/);
  const replacing = shell(commandsIn(refused.stderr)[0]!);
  const successor = (await replacing.line("  synod serve ")).trim();
  await shell(successor).line("ready: replica-1");
  await replacing.succeeded();

  // One member is added while another has not started.
  const synod = clientOf(cluster.endpoint(1), patience);
  const name = `it's "$here"`;
  const learner = await synod("member", "add", name, urlOf(2), "--learner");
  const variables = learner.stdout.replace(/^Member .*/, "");
  assert.equal((await run("sh", ["-c", `${variables}printf %s "$ETCD_NAME"`])).stdout, name);
  const voter = await synod("member", "add", "cafe", urlOf(3));
  await shell(commandsIn(voter.stderr)[0]!).line("ready: cafe");
  await until(async () => / cafe, .*false$/m.test((await synod("member", "list")).stdout));
  const early = await synod("member", "promote", name);
  await shell(commandsIn(early.stderr)[0]!).line(`ready: ${name}`);
  await until(async () => (await synod("member", "list")).stdout.includes(` started, ${name}, `));
  await shell(commandsIn(learner.stderr)[1]!).succeeded();
});
