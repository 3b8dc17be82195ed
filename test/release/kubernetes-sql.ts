// The Helm chart with `product=sql`, in the same Kubernetes as in `kubernetes.ts`.
import assert from "node:assert/strict";
import { after, describe, test } from "node:test";
import { parse } from "yaml";
import type { Overview } from "../../src/library/admin/facts.js";
import { until } from "../support/until.js";
import { BACKUPS, CHART, DOMAIN, helm, IMAGE, set, startKubernetes } from "./support/chart.js";
import { Container } from "./support/containers.js";

const TOKENS = ["product=sql", "sql.tokenSecret=tokens", "sql.adminTokenSecret=admin"];
const ETCD = [IMAGE, "peers.sharedSecret=shared"];
const LEAST = [...ETCD, ...TOKENS];
const USUAL = [IMAGE, BACKUPS, ...TOKENS, "clients.tlsSecret=clients", "sql.shutdownDelaySeconds=2"];
const OLD_TOKEN = "the-first-token-of-clients";
const NEW_TOKEN = "the-second-token-of-clients";

/** It commits transactions until SIGTERM, and fails with the first call that does. */
const APPLICATION = `
  import { readFileSync } from "node:fs";
  import { createRequire } from "node:module";
  import { setTimeout as sleep } from "node:timers/promises";
  import { promisify } from "node:util";
  const { connectDatabase } = createRequire("/opt/synod/lib/synod/package.json")("synod/database");
  const database = connectDatabase({
    urls: process.argv[1].split(","),
    authToken: () => readFileSync(process.env.SYNOD_TOKEN_FILE, "utf8"),
    ca: readFileSync(process.env.SYNOD_CACERT, "utf8"),
  });
  const connection = new database.sqlite3.Database("synod");
  const run = promisify(connection.run.bind(connection));
  let isOver = false;
  process.on("SIGTERM", () => (isOver = true));
  await run("CREATE TABLE visits (at)");
  for (let commits = 1; !isOver; commits += 1) {
    for (const sql of ["BEGIN", "INSERT INTO visits DEFAULT VALUES", "COMMIT"]) await run(sql).then(() => sleep(100));
    console.log(commits);
  }
  process.exit(0);`;

const statefulSet = async (values: readonly string[]) =>
  parse(await helm("template", "synod", CHART, "--show-only", "templates/statefulset.yaml", ...set(values)));

test("helm lint finds nothing, and values that cannot work are refused", async () => {
  await helm("lint", "--strict", CHART, ...set(LEAST));
  for (const [value, expected] of [
    ["product=sqlite", /must be etcd or sql/],
    ["product=etcd", /would ignore the tokens/],
    ["sql.tokenSecret=", /set sql.tokenSecret to/],
    ["sql.adminTokenSecret=", /set sql.adminTokenSecret to/],
    ["clients.requireCertificate=true", /only for the etcd server/],
    ["clusterToken=a", /only for the etcd server/],
    ["restore.revision=7", /only for the etcd server/],
    ["sql.shutdownTimeoutSeconds=1m", /must be a whole number/],
    ["extraArgs={--shutdown-timeout=1m}", /would not cover/],
    ["replicas=0,rescueClaim=c,backup.url=s3://b/", /needs backup.volume/],
    ["replicas=5,sql.shrunkTo=3", /clear sql.shrunkTo/],
  ] as const)
    await assert.rejects(statefulSet([...LEAST, value]), expected);
});

test("the grace period covers the drain, and no secret is mounted as a fixed copy", async () => {
  const { spec } = (await statefulSet([...LEAST, "sql.shutdownTimeoutSeconds=60"])).spec.template;
  assert.match(spec.containers[0].args.join(" "), /--shutdown-delay=5s --shutdown-timeout=60s/);
  assert.equal(spec.terminationGracePeriodSeconds, 80);
  assert.doesNotMatch(JSON.stringify(spec), /subPath/);
});

describe("installed", async () => {
  const { kubelet, network, kubectl, uids, ready, close } = await startKubernetes();
  after(close);
  /** Each step adds a row, and expects those of all earlier steps on every replica. */
  let steps = 0;

  const urlOf = (pod: number): string => `https://synod-${pod}.${DOMAIN}:8080`;
  const first = () => kubelet.pods.get("synod-0")!;
  const exec = (...command: string[]) => first().container.exec(...command);
  const admin = (...args: string[]) => exec("synod", "admin", urlOf(0), ...args).succeeded();
  const sql = (pod: number, text: string) => exec("synod", "sql", "--csv", urlOf(pod), text).succeeded();
  const upgrade = (...values: string[]) => helm("upgrade", "synod", CHART, "--reuse-values", ...set(values));
  const apply = (object: unknown) => kubectl("apply --validate=false -f -", object);
  const setSecret = (name: string, stringData: object) =>
    apply({ apiVersion: "v1", kind: "Secret", metadata: { name }, stringData });

  async function check(count: number): Promise<void> {
    await sql(count - 1, "CREATE TABLE IF NOT EXISTS steps (at); INSERT INTO steps DEFAULT VALUES");
    steps += 1;
    for (let pod = 0; pod < count; pod += 1)
      assert.equal(await sql(pod, "SELECT count(*) n FROM steps"), `n\n${steps}`);
    await kubelet.runUntil(async () => {
      const { members, toleratedFailures } = JSON.parse(await admin("status", "--json")) as Overview;
      return members.length === count && toleratedFailures === (count - 1) / 2;
    });
  }

  test("first start, with TLS, in a namespace that allows only restricted pods", async () => {
    await setSecret("tokens", { tokens: OLD_TOKEN });
    await setSecret("admin", { token: "the-token-of-the-admin" });
    await helm("install", "synod", CHART, ...set([...USUAL, "peers.tlsSecret=peers"]));
    await ready(3);
    await check(3);
    assert.doesNotMatch(kubelet.logs, /is ignored/);
  });

  test("it cannot become an etcd server, with or without Helm", async () => {
    await assert.rejects(helm("upgrade", "synod", CHART, ...set(ETCD)), /has product=sql/);
    await assert.rejects(apply(await statefulSet(ETCD)), /updates to statefulset spec/);
  });

  test("a changed token reaches the running pods", async () => {
    await setSecret("tokens", { tokens: NEW_TOKEN });
    await kubelet.updateSecrets();
    for (const { container } of kubelet.pods.values())
      await container.running.line(/tokens of clients have changed/);
    const old = exec(
      "env",
      "-u",
      "SYNOD_TOKEN_FILE",
      `SYNOD_TOKEN=${OLD_TOKEN}`,
      "synod",
      "sql",
      urlOf(1),
      "SELECT 1",
    );
    await assert.rejects(old.succeeded(), /token is wrong/);
    await check(3);
  });

  test("a pod that has lost its volume takes its old place", async () => {
    const { object, container } = first();
    await container.stop("SIGKILL");
    await kubectl("delete --wait=false pvc/data-synod-0 pod/synod-0");
    await ready(3, [object.metadata.uid]);
    kubelet.exits.length = 0;
    await check(3);
  });

  test("scaling up restarts every pod, and fails no call of a client with the URLs from the notes", async () => {
    const [urls] = /https:\S+,\S+/.exec(await helm("get", "notes", "synod"))!;
    const { spec } = first().container;
    const application = new Container(network, {
      ...spec,
      address: await network.newAddress(),
      image: { ...spec.image, entrypoint: ["/opt/synod/lib/node/bin/node"] },
      args: ["--input-type=module", "-e", APPLICATION, urls],
    });
    await application.running.line(/^1$/);
    const three = uids();
    await upgrade("replicas=5");
    await ready(5, three);
    assert.deepEqual(kubelet.exits.splice(0), ["synod-2: 0", "synod-1: 0", "synod-0: 0"]);
    await application.stop();
    const commits = (await application.running.succeeded()).split("\n").at(-1);
    assert.equal(await sql(4, "SELECT count(*) n FROM visits"), `n\n${commits}`);
    await check(5);
  });

  test("scaling down needs the replicas to be removed first", async () => {
    const five = uids();
    await assert.rejects(upgrade("replicas=3"), /first remove synod-3 and all later ones/);
    for (const name of ["synod-4", "synod-3"]) await admin("remove-member", name);
    await upgrade("replicas=3", "sql.shrunkTo=3");
    await ready(3, five);
    await check(3);
  });

  test("a survivor's data is restored on new volumes, and not again when a pod is recreated", async () => {
    await upgrade("replicas=0");
    await kubelet.runUntil(() => kubelet.pods.size === 0);
    await upgrade("rescueClaim=data-synod-0");
    await kubelet.runUntil(() => kubelet.pods.has("synod-rescue"));
    await kubelet.pods.get("synod-rescue")!.container.running.succeeded();
    const restore = async (...values: string[]): Promise<void> => {
      await helm("uninstall", "synod");
      await until(async () => (await kubelet.list("pods")).length === 0, undefined, { everyMs: 250 });
      await helm(
        "install",
        "synod",
        CHART,
        ...set([...USUAL, "peers.sharedSecret=shared", "restore.file=data-synod-0.snap", ...values]),
      );
      await ready(3);
    };
    await assert.rejects(restore(), /Error: this volume has other data/);
    await restore("persistence.name=restored");
    await check(3);
    const restored = uids();
    await kubectl("delete --wait=false pod --all");
    await ready(3, restored);
    const recreated = uids();
    await upgrade("restore.file=");
    await ready(3, recreated);
    await check(3);
  });
});
