// A real Prometheus scrapes three replicas of `synod sql serve`, which get the problem of each alert in turn. The rules
// are those of deploy/, but wait for less time.
import assert from "node:assert/strict";
import { mkdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { stringify } from "yaml";
import { connectDatabase } from "../../src/database/index.js";
import { query } from "../../src/database/program/sqlite3/pool.js";
import { daysFromNow, makeAuthority } from "../../src/transport/tls/certificates-for-tests.js";
import { makeCertificate } from "../../src/transport/tls/make-certificate.js";
import { asAdmin } from "../support/admin-port.js";
import { ROOT, readText } from "../support/checkout.js";
import { Example, IDS } from "../support/example.js";
import { freePort } from "../support/free-port.js";
import { run, start } from "../support/process.js";
import { SqlCluster } from "../support/sql-cluster.js";
import { SQL_ENV, WITH_TOKEN } from "../support/sql-server.js";
import { until } from "../support/until.js";
import { outputOf, tool } from "./support/release.js";

const JOB = "synod-sql";
const RULES = readText("deploy/alerts.yaml")
  .replace(/for: \d+m/g, "for: 2s")
  .replace(/\[[35]m\]/g, "[15s]");
const ONLY_FOR_ETCD = [
  "QuotaFull",
  "WritesSuspended",
  "StoreNearlyFull",
  "MemoryHigh",
  "ShortOfMemory",
  "RequestsFail",
];
const ONLY_FOR_VOLUMES = ["CommandDown", "CommandStopped", "CommandRestarts", "CannotOwn", "CannotServe"];
const PATIENTLY = { timeoutMs: 90_000, everyMs: 500 };
const WRITE = "INSERT INTO t VALUES (1)";
/** This part has its own mounts, and its own /run. */
const SMALL_DISK = "/run/small";

class Prometheus {
  readonly fired = new Set<string>();
  readonly #project: Example;
  readonly #address: string;

  private constructor(project: Example, address: string) {
    this.#project = project;
    this.#address = address;
  }

  static async start(project: Example, urls: readonly string[]): Promise<Prometheus> {
    const prometheus = new Prometheus(project, `127.0.0.1:${await freePort()}`);
    const job = {
      job_name: JOB,
      authorization: { credentials: SQL_ENV.SYNOD_TOKEN },
      file_sd_configs: [{ files: ["targets.json"], refresh_interval: "1s" }],
    };
    const global = { scrape_interval: "1s", evaluation_interval: "1s" };
    project.write("rules.yaml", RULES);
    project.write(
      "prometheus.yaml",
      stringify({ global, rule_files: ["rules.yaml"], scrape_configs: [job] }),
    );
    prometheus.scrape(urls);
    const flags = [
      "--config.file=prometheus.yaml",
      "--storage.tsdb.path=series",
      `--web.listen-address=${prometheus.#address}`,
    ];
    await start(tool("prometheus"), flags, { cwd: project.folder }).line(/Server is ready/);
    return prometheus;
  }

  scrape(urls: readonly string[]): void {
    this.#project.write("targets.json", JSON.stringify([{ targets: urls.map((url) => new URL(url).host) }]));
  }

  async find(expression: string): Promise<unknown[]> {
    const response = await fetch(
      `http://${this.#address}/api/v1/query?query=${encodeURIComponent(expression)}`,
    );
    const text = await response.text();
    assert.ok(response.ok, text);
    return JSON.parse(text).data.result;
  }

  async shows(expression: string, meanwhile?: () => unknown): Promise<void> {
    let alerts: unknown;
    const hasResult = async (): Promise<boolean> => {
      await meanwhile?.();
      alerts = await this.find("ALERTS");
      return (await this.find(expression)).length > 0;
    };
    await until(hasResult, () => `${expression}\n${JSON.stringify(alerts)}`, PATIENTLY);
  }

  async fires(alert: string, meanwhile?: () => unknown): Promise<void> {
    await this.shows(`ALERTS{alertname="Synod${alert}", alertstate="firing"}`, meanwhile);
    this.fired.add(alert);
  }

  ends(alert: string): Promise<void> {
    return this.shows(`absent(ALERTS{alertname="Synod${alert}"})`);
  }
}

async function startAll(t: TestContext) {
  const project = await Example.prepare(t, "");
  const path = (name: string): string => join(project.folder, name);
  const issuer = await makeAuthority("CA", { notAfter: daysFromNow(100) });
  const certify = async (days: number): Promise<void> => {
    const { cert, key } = await makeCertificate({
      commonName: "replica",
      hosts: ["127.0.0.1"],
      usages: ["server", "client"],
      issuer,
      notAfter: daysFromNow(days),
    });
    for (const [name, text] of Object.entries({ cert, key, ca: issuer.cert })) project.write(name, text);
  };
  await certify(90);
  await outputOf("cc", [
    "-std=gnu23",
    "-shared",
    "-fPIC",
    "-o",
    path("slow.so"),
    join(ROOT, "test/release/support/slow-disk.c"),
  ]);
  mkdirSync(SMALL_DISK);
  await outputOf("mount", ["-t", "tmpfs", "-o", "size=512m", "tmpfs", SMALL_DISK]);
  const cluster = await SqlCluster.start(project, (id) => ({
    SYNOD_PEER_SECRET: undefined,
    SYNOD_PEER_CERT_FILE: path("cert"),
    SYNOD_PEER_KEY_FILE: path("key"),
    SYNOD_PEER_TRUSTED_CA_FILE: path("ca"),
    SYNOD_BACKUP_DIR: path("backups"),
    SYNOD_BACKUP_INTERVAL: "5s",
    SYNOD_BACKUP_LOG_INTERVAL: "2s",
    SYNOD_BUSY_TIMEOUT: "2s",
    SYNOD_IDLE_TRANSACTION_TIMEOUT: "10m",
    ...(id === 2 && { LD_PRELOAD: path("slow.so"), SLOW_DISK: path("slow") }),
    ...(id === 3 && { SYNOD_DATA_DIR: join(SMALL_DISK, "data") }),
  }));
  /** On the first replica. The statement may fail. */
  const attempt = async (sql: string): Promise<void> => {
    const body = JSON.stringify({ requests: [{ type: "execute", stmt: { sql } }, { type: "close" }] });
    await (await fetch(`${cluster.urls[0]}/v3/pipeline`, { method: "POST", body, ...WITH_TOKEN })).text();
  };
  return { path, certify, cluster, attempt, prometheus: await Prometheus.start(project, cluster.urls) };
}

test("the alerts and the dashboard of a database", async (t) => {
  const { path, certify, cluster, attempt, prometheus } = await startAll(t);

  await t.test("a healthy cluster has no alert, and data for every query of the dashboard", async () => {
    await prometheus.shows("count(synod_has_leader == 1) == 3 unless on () ALERTS");
    for (const sql of ["CREATE TABLE t (a)", WRITE, "SELECT * FROM missing"]) await attempt(sql);
    const { panels, templating } = JSON.parse(readText("deploy/dashboard-sql.json")) as {
      panels: { targets: { expr: string }[] }[];
      templating: { list: { query: string }[] };
    };
    for (const text of [
      ...panels.flatMap(({ targets }) => targets.map(({ expr }) => expr)),
      ...templating.list.flatMap((variable) => /^label_values\((.*), \w+\)$/.exec(variable.query)?.[1] ?? []),
    ])
      await prometheus.shows(
        text.replaceAll("$job", JOB).replaceAll("$instance", ".*").replaceAll("$__rate_interval", "1m"),
      );
    await prometheus.shows("absent(ALERTS)");
  });

  await t.test("an empty token file", async () => {
    cluster.setTokens();
    await prometheus.fires("Alarm");
    cluster.setTokens(SQL_ENV.SYNOD_TOKEN);
    await prometheus.ends("Alarm");
  });

  await t.test("a certificate with a week left", async () => {
    await certify(7);
    await prometheus.fires("CertificateExpires");
    await certify(90);
    await prometheus.ends("CertificateExpires");
  });

  await t.test("a transaction that stays open", async () => {
    const database = connectDatabase({ urls: [cluster.urls[1]!], authToken: SQL_ENV.SYNOD_TOKEN });
    const connection = new database.sqlite3.Database("synod");
    for (const sql of ["BEGIN IMMEDIATE", WRITE]) await query(connection, sql);
    await prometheus.fires("WriteLockHeld");
    await query(connection, "COMMIT");
    await database.close();
    await prometheus.ends("WriteLockHeld");
  });

  await t.test("a file in place of the folder for backups", async () => {
    renameSync(path("backups"), path("aside"));
    writeFileSync(path("backups"), "");
    await prometheus.fires("BackupTooOld");
    rmSync(path("backups"));
    await prometheus.ends("BackupTooOld");
  });

  await t.test("a leader that keeps moving", async () => {
    let moves = 0;
    await prometheus.fires("LeaderChangesOften", () =>
      asAdmin(`${cluster.urls[0]}/move-leader?member=r${IDS[moves++ % 3]}`, "POST"),
    );
  });

  await t.test("a slow disk", async () => {
    writeFileSync(path("slow"), "");
    await prometheus.fires("SlowDisk", () => attempt(WRITE));
    rmSync(path("slow"));
  });

  await t.test("a full disk", async () => {
    assert.match((await run("cp", ["/dev/zero", join(SMALL_DISK, "zeros")])).stderr, /No space/);
    await prometheus.fires("DiskFull", () => attempt("INSERT INTO t VALUES (randomblob(1000000))"));
    rmSync(join(SMALL_DISK, "zeros"));
    await prometheus.ends("DiskFull");
  });

  await t.test("the replicas fail, one after the other", async () => {
    await cluster.replica(3).stop();
    await prometheus.fires("MemberDown");
    await prometheus.fires("CannotLoseAMember");
    await cluster.replica(2).stop();
    await prometheus.fires("NoLeader");
    await prometheus.fires("WritesStall", () => Promise.all(IDS.map(() => attempt(WRITE))));
    await cluster.replica(1).stop();
    await prometheus.fires("ClusterDown");
  });

  await t.test("a replica that is marked as diverged, and has nobody to copy from", async () => {
    writeFileSync(path("replica-1/diverged"), "");
    cluster.launch(1);
    await prometheus.fires("StateDiverged");
  });

  await t.test("no targets", async () => {
    prometheus.scrape([]);
    await prometheus.fires("ClusterGone");
    await prometheus.fires("NoTargets");
  });

  const all = [...RULES.matchAll(/alert: Synod(\w+)/g)].map(([, name]) => name!);
  assert.deepEqual(
    all.filter((name) => !prometheus.fired.has(name)),
    [...ONLY_FOR_ETCD, ...ONLY_FOR_VOLUMES],
  );
});
