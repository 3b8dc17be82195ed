// Members that come and go, with the command lines that etcd's users have: a disk is lost, a member is added and
// removed, and the others restart with settings that are out of date.

import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { CertificateFolder } from "../../../src/transport/tls/certificates-for-tests.js";
import { freePorts } from "../../support/free-port.js";
import { type Running, startSynod, stopAll } from "../../support/process.js";
import { scratchFolder } from "../../support/scratch-folder.js";
import { until } from "../../support/until.js";

interface ListedMember {
  readonly ID: string;
  readonly name?: string;
  readonly isLearner?: boolean;
}

class Cluster {
  readonly #directory: string;
  #port: number;
  readonly #flags: readonly string[];
  readonly #scheme: string;

  constructor(t: TestContext, port: number, flags: readonly string[] = []) {
    this.#directory = scratchFolder();
    this.#port = port;
    this.#flags = flags;
    this.#scheme = flags.length === 0 ? "http" : "https";
    t.after(async () => {
      await stopAll();
    });
  }

  /** From now on, members have other addresses. */
  move(port: number): void {
    this.#port = port;
  }

  peerUrl(member: number): string {
    return `${this.#scheme}://127.0.0.1:${this.#port + 2 * member + 1}`;
  }

  /** `others`: those in its `--initial-cluster`, besides itself. */
  start(member: number, state: "new" | "existing", others: readonly number[]): Running {
    const clientUrl = `http://127.0.0.1:${this.#port + 2 * member}`;
    const cluster = [member, ...others].map((each) => `n${each}=${this.peerUrl(each)}`).join(",");
    return startSynod([
      ...["serve", "--name", `n${member}`, "--data-dir", join(this.#directory, `n${member}`)],
      ...["--listen-client-urls", clientUrl, "--advertise-client-urls", clientUrl],
      ...["--listen-peer-urls", this.peerUrl(member), "--initial-advertise-peer-urls", this.peerUrl(member)],
      ...["--initial-cluster", cluster, "--initial-cluster-state", state, ...this.#flags],
    ]);
  }

  loseDisk(member: number): void {
    rmSync(join(this.#directory, `n${member}`), { recursive: true });
  }

  /** Runs `synod member replace`, which ends when the new member votes. */
  replace(asked: number, id: string): Running {
    const endpoint = `127.0.0.1:${this.#port + 2 * asked}`;
    return startSynod(["member", "replace", BigInt(id).toString(16), "--endpoints", endpoint]);
  }

  async ask(member: number, path: string, body: object): Promise<Record<string, unknown>> {
    const response = await fetch(`http://127.0.0.1:${this.#port + 2 * member}/v3/${path}`, {
      method: "POST",
      body: JSON.stringify(body),
    });
    const text = await response.text();
    assert.equal(response.status, 200, text);
    return JSON.parse(text) as Record<string, unknown>;
  }

  async members(asked: number): Promise<ListedMember[]> {
    return (await this.ask(asked, "cluster/member/list", {})).members as ListedMember[];
  }

  async remove(asked: number, name: string): Promise<void> {
    const member = (await this.members(asked)).find((each) => each.name === name);
    await this.ask(asked, "cluster/member/remove", { ID: member!.ID });
  }

  /** Waits until `asked` knows that the members with these names vote, and no others. */
  async untilVoters(asked: number, ...names: string[]): Promise<void> {
    // A learner does not list the members, and may hear of its vote after the others.
    await until(async () => (await this.ask(asked, "maintenance/status", {})).isLearner !== true);
    await until(async () => {
      const members = await this.members(asked);
      const voters = members.filter(({ isLearner }) => isLearner !== true).map(({ name }) => name);
      return members.length === names.length && names.every((name) => voters.includes(name));
    });
  }
}

test("a lost disk is replaced, members are added and removed, and outdated settings do no harm", async (t) => {
  const folder = await CertificateFolder.make(t);
  const { cert, key } = await folder.issueFiles("member");
  const tls = ["--peer-cert-file", cert, "--peer-key-file", key, "--peer-trusted-ca-file", folder.caFile];
  const c = new Cluster(t, await freePorts([0, 1, 2, 3, 4, 5, 6, 7]), tls);
  const first = [c.start(0, "new", [1, 2]), c.start(1, "new", [0, 2]), c.start(2, "new", [0, 1])] as const;
  for (const member of first) await member.line("ready");
  await c.ask(0, "kv/put", { key: "YQ==", value: "MQ==" });
  await c.untilVoters(0, "n0", "n1", "n2");

  await first[2].stop();
  c.loseDisk(2);
  const wiped = c.start(2, "existing", [0, 1]);
  assert.equal(await wiped.ended, 1);
  assert.match(
    wiped.lines.at(-1)!,
    /^Error: cannot join the cluster: member n2 .* has started before, .*synod member replace n2/,
  );
  await c.remove(0, "n2");
  await c.ask(0, "cluster/member/add", { peerURLs: [c.peerUrl(2)] });
  const replacement = c.start(2, "existing", [0, 1]);
  await replacement.line("ready");
  await c.untilVoters(0, "n0", "n1", "n2");

  await c.ask(1, "cluster/member/add", { peerURLs: [c.peerUrl(3)] });
  const added = c.start(3, "existing", [0, 1, 2]);
  await added.line("ready");
  await c.untilVoters(0, "n0", "n1", "n2", "n3");

  await first[1].stop();
  await c.remove(0, "n1");
  const removed = c.start(1, "new", [0, 2]);
  assert.equal(await removed.ended, 3);
  assert.match(
    removed.lines.at(-1)!,
    /^Error: member n1 was removed from the cluster: to bring it back, add it/,
  );

  // In its settings, n0 still has a removed member, but not the new one; n3 has only itself.
  await Promise.all([first[0].stop(), added.stop()]);
  for (const again of [c.start(0, "new", [1, 2]), c.start(3, "existing", [])]) await again.line("ready");
  await replacement.stop();
  await c.ask(3, "kv/put", { key: "YQ==", value: "Mg==" });
  const { kvs } = await c.ask(0, "kv/range", { key: "YQ==" });
  assert.equal((kvs as { value: string }[])[0]!.value, "Mg==");
});

test("all members move at once after others have come and gone", async (t) => {
  const port = await freePorts([0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11]);
  const c = new Cluster(t, port);
  const first = [c.start(0, "new", [1]), c.start(1, "new", [0])] as const;
  await first[1].line("ready");
  await c.ask(1, "cluster/member/add", { peerURLs: [c.peerUrl(2)] });
  const added = c.start(2, "existing", [0, 1]);
  await added.line("ready");
  await c.untilVoters(1, "n0", "n1", "n2");
  await c.remove(1, "n0");
  assert.equal(await first[0].ended, 3);
  await c.untilVoters(2, "n1", "n2");
  await Promise.all([first[1].stop(), added.stop()]);
  c.move(port + 6);
  const moved = [c.start(1, "new", [2]), c.start(2, "new", [1])];
  for (const member of moved) await member.line("ready");
  await c.ask(1, "kv/put", { key: "YQ==", value: "MQ==" });
});

test("after a lost disk, `synod member replace` is enough for a member that restarts with its old settings", async (t) => {
  const c = new Cluster(t, await freePorts([0, 1, 2, 3, 4, 5]));
  const first = [c.start(0, "new", [1, 2]), c.start(1, "new", [0, 2]), c.start(2, "new", [0, 1])] as const;
  for (const member of first) await member.line("ready");
  await c.untilVoters(0, "n0", "n1", "n2");
  const idNow = async () => (await c.members(0)).find(({ name }) => name === "n2")!.ID;
  const ids = [await idNow()];

  await first[2].stop();
  c.loseDisk(2);
  const refused = c.start(2, "new", [0, 1]);
  await refused.line(/synod member replace n2/);
  const replacing = c.replace(0, ids[0]!);
  await refused.line("ready");
  assert.equal(await replacing.ended, 0);
  ids.push(await idNow());

  // Now its old settings lead to the id that was replaced.
  await refused.stop();
  c.loseDisk(2);
  const again = c.start(2, "new", [0, 1]);
  assert.equal(await again.ended, 1);
  assert.match(again.lines.at(-1)!, /^Error: cannot join the cluster: member n2 .* has started before/);
  const replacingAgain = c.replace(0, ids[1]!);
  await c.start(2, "new", [0, 1]).line("ready");
  assert.equal(await replacingAgain.ended, 0);
  assert.equal(new Set([...ids, await idNow()]).size, 3);
});

test("the first member of a grown cluster loses its disk, stops serving, and is replaced with its old settings", async (t) => {
  const folder = await CertificateFolder.make(t);
  const { cert, key } = await folder.issueFiles("member");
  const tls = ["--peer-cert-file", cert, "--peer-key-file", key, "--peer-trusted-ca-file", folder.caFile];
  const c = new Cluster(t, await freePorts([0, 1, 2, 3, 4, 5]), tls);
  const first = c.start(0, "new", []);
  await first.line("ready");
  const later: Running[] = [];
  for (const member of [1, 2]) {
    await c.ask(0, "cluster/member/add", { peerURLs: [c.peerUrl(member)] });
    later.push(c.start(member, "existing", [0]));
    await later.at(-1)!.line("ready");
  }
  for (const member of [1, 2]) await c.untilVoters(member, "n0", "n1", "n2");
  // Until the change is settled, the first member is still needed (V3).
  for (const member of [1, 2]) await c.ask(member, "kv/put", { key: "YQ==", value: "MQ==" });

  await first.stop();
  c.loseDisk(0);
  for (const member of later) member.process.kill("SIGSTOP");
  const alone = c.start(0, "new", []);
  await alone.line("ready");
  await c.ask(0, "kv/put", { key: "YQ==", value: "Mg==" });
  for (const member of later) member.process.kill("SIGCONT");
  const told = /acknowledged the writes up to revision 2, .*synod member replace n0.*it waits/;
  await alone.line(told);
  await assert.rejects(c.ask(0, "kv/range", { key: "YQ==" }), /fetch failed/);
  assert.equal(await alone.stop("SIGTERM"), 0);

  const again = c.start(0, "new", []);
  await again.line(told);
  await c.ask(1, "kv/range", { key: "YQ==" });
  await c.replace(1, (await c.members(1)).find(({ name }) => name === "n0")!.ID).succeeded();
  const [, kept] = /--data-dir ([^"]+)/.exec(await again.line(/synod snapshot save/))!;
  await again.line("ready");
  const { kvs } = await c.ask(0, "kv/range", { key: "YQ==" });
  assert.equal((kvs as { value: string }[])[0]!.value, "MQ==");
  const backup = join(scratchFolder(), "backup");
  await startSynod(["snapshot", "save", backup, "--data-dir", kept!]).succeeded();
  assert.match(await startSynod(["snapshot", "status", backup]).succeeded(), /^\w+, 2, 1, /);
});
