// The unit, the alert rules, the dashboard and the workflows: what their tools say, and that they fit a real member.
import assert from "node:assert/strict";
import { chmodSync, chownSync, mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { parse, stringify } from "yaml";
import { makeAuthority } from "../../src/transport/tls/certificates-for-tests.js";
import { ROOT, readText } from "../support/checkout.js";
import { run, start, startSynod } from "../support/process.js";
import { RealCluster } from "../support/real-cluster.js";
import { scratchFolder } from "../support/scratch-folder.js";
import { outputOf, tool, UNPACKED } from "./support/release.js";

const { groups } = parse(readText("deploy/alerts.yaml")) as {
  groups: { rules: { alert: string; expr: string }[] }[];
};
const rules = groups.flatMap((group) => group.rules);
const dashboard = JSON.parse(readText("deploy/dashboard.json")) as {
  panels: { targets: { expr: string }[] }[];
  templating: { list: { type: string; query: string }[] };
};
const queries = dashboard.panels.flatMap(({ targets }) => targets.map(({ expr }) => expr));

/** `prometheus.ts` sees the alerts with these metrics fire. */
const OF_THE_DATABASE = /^synod_(?:sql_|has_leader|is_leader|applied_slot|peer_sent|log_sync)/;

/** Restores, waits for the member as systemd does, reads a key, and stops it. Node.js has no such sockets. */
const SUPERVISOR = `
import socket, subprocess, sys
notices = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
notices.bind("\\0notify")
notices.settimeout(120)
shell = dict(shell=True, check=True, cwd="/var/lib/synod", env={"PATH": "/opt/synod/bin:/usr/bin"}, user=65534)
subprocess.run(sys.argv[1], **shell)
member = subprocess.Popen(sys.argv[2:], env={"NOTIFY_SOCKET": "@notify"}, user=65534, group=65534)
while notices.recv(100) != b"READY=1": pass
subprocess.run("synod get --command-timeout=60s --print-value-only k", **shell)
member.terminate()
print(notices.recv(100).decode(), "status", member.wait())
`;

test("systemd accepts the unit, and its command serves what the manual restores, and says when it is ready and when it stops", async (t) => {
  const unit = "deploy/synod.service";
  const command = /^ExecStart=(.*)$/m.exec(readText(unit))![1]!.split(" ");
  const opt = scratchFolder();
  const state = scratchFolder();
  const settings = scratchFolder();
  await outputOf("cp", ["--archive", "--link", UNPACKED, join(opt, "synod")]);
  for (const folder of [state, settings]) mkdirSync(join(folder, "synod"));
  for (const folder of [opt, join(opt, "synod"), state, settings]) chmodSync(folder, 0o755);
  chownSync(join(state, "synod"), 65_534, 65_534);
  const lines = [
    "name: synod-0",
    "discover: 127.0.0.1",
    "cluster-size: 1",
    "peer-secret: a secret that is long enough",
  ];
  writeFileSync(join(settings, "synod/synod.yaml"), lines.join("\n"));
  const [restore] = /synod snapshot restore .*/.exec(readText("docs/restore.md"))!;
  const backup = join(state, "synod/last.snap");
  const old = await RealCluster.start(1);
  t.after(() => old.close());
  for (const words of [
    ["put", "k", "kept"],
    ["snapshot", "save", backup],
  ])
    await startSynod([
      ...words,
      `--endpoints=${old.endpoint(0)}`,
      "--dial-timeout=60s",
      "--command-timeout=60s",
    ]).succeeded();
  chownSync(backup, 65_534, 65_534);
  const mounts = [
    "--ro-bind",
    "/",
    "/",
    "--dev",
    "/dev",
    "--tmpfs",
    "/tmp",
    "--ro-bind",
    opt,
    "/opt",
    "--cap-add",
    "ALL",
  ];

  const verify = [tool("systemd-analyze"), "verify", "--man=no", `/opt/synod/${unit}`];
  // It only warns about most mistakes.
  assert.deepEqual(await run(tool("bwrap"), [...mounts, "--tmpfs", "/run", ...verify]), {
    status: 0,
    stdout: "",
    stderr: "",
  });
  const own = ["--bind", state, "/var/lib", "--ro-bind", settings, "/etc"];
  const output = await start(tool("bwrap"), [
    ...mounts,
    ...own,
    "/usr/bin/python3",
    "-c",
    SUPERVISOR,
    restore,
    ...command,
  ]).succeeded();
  assert.match(output, /^kept$/m);
  assert.match(output, /^STOPPING=1 status 0$/m);
});

test("every alert has a test, and promtool passes them", async () => {
  const tested = [...readText("test/release/alerts.yaml").matchAll(/alertname: (\w+)/g)].map(
    ([, name]) => name,
  );
  assert.deepEqual(
    tested,
    rules.map(({ alert }) => alert),
  );
  await outputOf(tool("promtool"), ["test", "rules", "test/release/alerts.yaml"], { cwd: ROOT });
});

test("promtool can parse the queries of the dashboard", async () => {
  const path = join(scratchFolder(), "rules.yaml");
  const records = queries.map((query, i) => ({
    record: `query${i}`,
    expr: query.replaceAll("$__rate_interval", "1m"),
  }));
  writeFileSync(path, stringify({ groups: [{ name: "dashboard", rules: records }] }));
  assert.match(
    await outputOf(tool("promtool"), ["check", "rules", path]),
    new RegExp(`${queries.length} rules found`),
  );
});

describe("a real cluster", () => {
  let cluster: RealCluster;
  before(async () => {
    const certificate = await makeAuthority("member", { hosts: ["127.0.0.1"], usages: ["server"] });
    cluster = await RealCluster.start(2, { certificate, flags: ["--backup-dir", scratchFolder()] });
  });
  after(() => cluster.close());

  test("has every metric that the dashboard and the alerts use, with their labels", async () => {
    const lines = (await cluster.metrics(await cluster.leader())).split("\n");
    const variables = dashboard.templating.list
      .filter(({ type }) => type === "query")
      .map(({ query }) => query);
    const texts = [...queries, ...variables, ...rules.map(({ expr }) => expr)];
    const used = texts.flatMap((text) => [
      ...text.matchAll(/\b((?:etcd|synod|grpc_server|process|nodejs)_\w+)(\{[^}]*)?/g),
    ]);
    assert.ok(used.length > 40);
    // test/volume/fitness.system.test.ts looks for those of a volume.
    const isOfEtcd = (name: string) => !OF_THE_DATABASE.test(name) && !name.startsWith("synod_volume_");
    for (const [, name, selector = ""] of used.filter(([, each]) => isOfEtcd(each!))) {
      const line = lines.find((each) => each.startsWith(`${name} `) || each.startsWith(`${name}{`));
      assert.ok(line, `no metric ${name}`);
      const labels = [...selector.matchAll(/(\w+)[=!]/g)].map(([, label]) => label!);
      // Prometheus adds these two.
      for (const label of labels.filter((each) => each !== "job" && each !== "instance"))
        assert.ok(line.includes(`${label}="`), `${name} has no label ${label}`);
    }
  });
});

test("actionlint accepts the workflows", async () => {
  const workflows = readdirSync(join(ROOT, ".github/workflows")).map((name) => `.github/workflows/${name}`);
  assert.equal(await outputOf(tool("actionlint"), workflows, { cwd: ROOT }), "");
});
