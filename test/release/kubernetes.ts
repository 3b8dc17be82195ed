// The Helm chart with a real kube-apiserver and real controllers. `Kubelet` runs the pods' commands as they are.

import assert from "node:assert/strict";
import { connect, createServer } from "node:net";
import { pipeline } from "node:stream";
import { after, describe, test } from "node:test";
import { generateIdentity, identityToRecipient } from "age-encryption";
import { AwsClient } from "aws4fetch";
import { parse } from "yaml";
import { startS3 } from "../programs/weed.js";
import { ROOT, readText } from "../support/checkout.js";
import { run } from "../support/process.js";
import { scratchFolder } from "../support/scratch-folder.js";
import { BACKUPS, CHART, env, helm, IMAGE, NAMESPACE, set, startKubernetes } from "./support/chart.js";
import { BRIDGE_ADDRESS } from "./support/containers.js";
import { outputOf, tool, VERSION } from "./support/release.js";

const WITH_TLS = [
  IMAGE,
  BACKUPS,
  "peers.tlsSecret=peers",
  "clients.tlsSecret=clients",
  "clients.requireCertificate=true",
];

test("the chart has the package's version, and helm lint finds nothing", async () => {
  const { version, appVersion } = parse(readText("deploy/helm/synod/Chart.yaml"));
  assert.deepEqual([version, appVersion], [VERSION, VERSION]);
  await helm("lint", "--strict", CHART, ...set(WITH_TLS));
});

test("helm template refuses values that cannot work", async () => {
  const least = [IMAGE, "peers.sharedSecret=shared"];
  await helm("template", CHART, ...set(least));
  for (const [values, expected] of [
    [[], /set image.repository/],
    [[IMAGE], /set either peers.tlsSecret or peers.sharedSecret/],
    [[...least, "replicas=0", "persistence.whenScaled=Delete"], /would delete all data/],
    [[...least, "restore.file=a.snap"], /needs backup.volume/],
    [[...least, BACKUPS, "rescueClaim=data-synod-0"], /and replicas=0/],
  ] as const) {
    assert.match((await run(tool("helm"), ["template", CHART, ...set(values)], { env })).stderr, expected);
  }
});

test("each release has a token of its own, and compacts", async () => {
  const render = (name: string, ...values: string[]) =>
    helm("template", name, CHART, ...set([...WITH_TLS, ...values]));
  assert.match(await render("synod"), /"--initial-cluster-token=synod\.store"/);
  assert.match(await render("copy"), /"--initial-cluster-token=copy-synod\.store"/);
  assert.match(
    await render("synod", "clusterToken=synod-cluster"),
    /"--initial-cluster-token=synod-cluster"/,
  );
  assert.match(await render("synod"), /ETCD_AUTO_COMPACTION_RETENTION, value: "1h"/);
});

test("backups go to an object store, and only the restore gets the secret key", async () => {
  const backups = ["backup.url=s3://b/new/", "backup.envSecret=s3", "backup.recipients={age1a,age1b}"];
  const render = async (file: string, ...values: string[]) => {
    const all = [IMAGE, "peers.sharedSecret=shared", "serviceAccountName=own", ...backups, ...values];
    return parse(await helm("template", CHART, "--show-only", `templates/${file}.yaml`, ...set(all))).spec;
  };
  const pod = (await render("statefulset", "restore.file=s3://b/old/", "restore.identitySecret=key")).template
    .spec;
  const rescue = await render("rescue", "replicas=0", "rescueClaim=c");
  for (const [{ args, envFrom, volumeMounts }, expected, hasKey] of [
    [pod.initContainers[0], "restore s3://b/old/ --identity=/etc/synod/restore/identity", true],
    [pod.containers[0], "--backup-dir=s3://b/new --backup-recipient=age1a,age1b", false],
    [rescue.containers[0], "save s3://b/new/c.snap.age --recipient=age1a,age1b", false],
  ]) {
    assert.ok(args.join(" ").includes(expected), args.join(" "));
    assert.deepEqual(envFrom, [{ secretRef: { name: "s3" } }]);
    assert.equal(JSON.stringify(volumeMounts).includes("/etc/synod/restore"), hasKey);
  }
  assert.deepEqual(pod.volumes.at(-1), { name: "identity", secret: { secretName: "key" } });
  assert.deepEqual([pod.serviceAccountName, rescue.serviceAccountName], ["own", "own"]);
});

describe("installed", async () => {
  const { api, kubelet, kubectl, uids, ready, close } = await startKubernetes();
  after(close);
  /** Each step writes a key, and expects those of all earlier steps on every member. */
  const keys: string[] = [];

  const exec = (pod: number, ...command: string[]) =>
    kubelet.pods
      .get(`synod-${pod}`)!
      .container.exec(...command)
      .succeeded();
  const synod = (pod: number, args: string) =>
    exec(pod, "synod", "--command-timeout=60s", ...args.split(" "));

  async function check(count: number, key: string): Promise<void> {
    const pods = Array.from({ length: count }, (_, i) => i);
    await synod(count - 1, `put ${key} ${key}`);
    keys.push(key);
    const found = await Promise.all(pods.map((pod) => synod(pod, "get --prefix step --print-value-only")));
    assert.deepEqual(found, Array(count).fill(keys.join("\n")));
    const expected = pods.map((pod) => `synod-${pod} false`).join();
    await kubelet.runUntil(async () => {
      const { members } = JSON.parse(await synod(0, "member list -w json")) as {
        members: { name: string; isLearner?: boolean; isDisconnected?: boolean }[];
      };
      return (
        members
          // A member is ready with a quorum, which may be before it has all its connections.
          .filter(({ isDisconnected }) => !isDisconnected)
          .map(({ name, isLearner = false }) => `${name} ${isLearner}`)
          .sort()
          .join() === expected
      );
    });
  }

  test("first start with the chart of 0.3.0, with TLS, in a namespace that allows only restricted pods", async () => {
    const old = scratchFolder();
    await outputOf("sh", ["-c", 'git archive 2585bf1:deploy/helm/synod | tar -xC "$0"', old], { cwd: ROOT });
    await helm("install", "synod", old, ...set(WITH_TLS));
    await ready(3);
    await check(3, "step1");
    await synod(0, `--endpoints=https://synod.${NAMESPACE}.svc.cluster.local:2379 get step1`);
    const budget = `/apis/policy/v1/namespaces/${NAMESPACE}/poddisruptionbudgets/synod`;
    await kubelet.runUntil(async () => {
      const { status } = JSON.parse((await api.request("GET", budget)).body);
      return status.currentHealthy === 3 && status.disruptionsAllowed === 1;
    });
  });

  test("it cannot become a database", async () => {
    await assert.rejects(
      helm("upgrade", "synod", CHART, "--reuse-values", ...set(["product=sql"])),
      /has product=etcd/,
    );
  });

  test("a pod that has lost its volume takes its old place", async () => {
    const { object, container } = kubelet.pods.get("synod-0")!;
    await container.stop("SIGKILL");
    await kubectl("delete --wait=false pvc/data-synod-0 pod/synod-0");
    await ready(3, [object.metadata.uid]);
    assert.notEqual(
      kubelet.pods.get("synod-0")!.container.spec.mounts![0]!.source,
      container.spec.mounts![0]!.source,
    );
    kubelet.exits.length = 0;
    await check(3, "step2");
  });

  test("scaling up with today's chart, with a rolling restart in which every pod gets another address", async () => {
    const three = uids();
    await helm(
      "upgrade",
      "synod",
      CHART,
      "--reuse-values",
      ...set(["replicas=5", "persistence.whenScaled=Delete"]),
    );
    await ready(5, three);
    assert.deepEqual(kubelet.exits.splice(0), ["synod-2: 0", "synod-1: 0", "synod-0: 0"]);
    await check(5, "step3");
  });

  test("scaling down", async () => {
    const five = uids();
    await synod(0, "member shrink 3");
    await kubelet.runUntil(() => [3, 4].every((pod) => !kubelet.pods.get(`synod-${pod}`)!.isReady));
    await helm("upgrade", "synod", CHART, "--reuse-values", ...set(["replicas=3"]));
    await ready(3, five);
    assert.deepEqual(kubelet.exits.sort(), [
      "synod-0: 0",
      "synod-1: 0",
      "synod-2: 0",
      "synod-3: 3",
      "synod-4: 3",
    ]);
    // Three for the data, and one for backups.
    await kubelet.runUntil(async () => (await kubelet.list("persistentvolumeclaims")).length === 4);
    await check(3, "step4");
  });

  test("a survivor's data is saved without a password, and restored twice beside the old volumes", async () => {
    const { header } = JSON.parse(await synod(0, "del --prefix step -w json"));
    for (const command of ["user add root:secret", "user grant-role root root", "auth enable"])
      await synod(0, command);
    const upgrade = (...values: string[]) =>
      helm("upgrade", "synod", CHART, "--reuse-values", ...set(values));
    await upgrade("persistence.whenScaled=Retain");
    // The controller has to release the claims first.
    await kubelet.runUntil(async () => !(await kubectl("get pvc -o json")).includes("ownerReferences"));
    await upgrade("replicas=0");
    await kubelet.runUntil(() => kubelet.pods.size === 0);
    await upgrade("rescueClaim=data-synod-0");
    await kubelet.runUntil(() => kubelet.pods.has("synod-rescue"));
    await kubelet.pods.get("synod-rescue")!.container.running.succeeded();
    await helm("uninstall", "synod");
    await kubelet.runUntil(() => kubelet.pods.size === 0);

    const restore = [
      "persistence.name=restored",
      "restore.file=data-synod-0.snap",
      `restore.revision=${header.revision - 1}`,
    ];
    await helm("install", "synod", CHART, ...set([IMAGE, BACKUPS, "peers.sharedSecret=shared", ...restore]));
    await ready(3);
    await synod(0, "--user=root:secret auth disable");
    await check(3, "step5");
    const { uid } = kubelet.pods.get("synod-0")!.object.metadata;
    await kubectl("delete --wait=false pod/synod-0");
    await ready(3, [uid]);
    const restored = uids();
    await upgrade("restore.file=");
    await ready(3, restored);
    await check(3, "step6");
    assert.equal((await kubelet.list("persistentvolumeclaims")).length, 7);
  });

  test("a scheduled backup goes to S3 encrypted, and is restored on new volumes", async (t) => {
    const aws = await startS3({ atEnd: (end) => t.after(end) }, scratchFolder());
    const bucket = new URL("backups", aws.AWS_ENDPOINT_URL);
    const s3 = new AwsClient({
      service: "s3",
      accessKeyId: aws.AWS_ACCESS_KEY_ID!,
      secretAccessKey: aws.AWS_SECRET_ACCESS_KEY!,
    });
    assert.equal((await s3.fetch(bucket, { method: "PUT" })).status, 200);
    // A broken connection shows at both of its ends.
    const relay = createServer((pod) =>
      pipeline(pod, connect(Number(bucket.port), "127.0.0.1"), pod, () => {}),
    );
    relay.listen(9000, BRIDGE_ADDRESS).unref();
    const identity = await generateIdentity();
    const variables = Object.entries({ ...aws, AWS_ENDPOINT_URL: `http://${BRIDGE_ADDRESS}:9000` });
    await kubectl(
      `create secret generic s3 ${variables.map((pair) => `--from-literal=${pair.join("=")}`).join(" ")}`,
    );
    await kubectl(`create secret generic key --from-literal=identity=${identity}`);
    const reinstall = async (...values: string[]) => {
      await helm("uninstall", "synod");
      await kubelet.runUntil(() => kubelet.pods.size === 0);
      await helm(
        "install",
        "synod",
        CHART,
        ...set([IMAGE, "peers.sharedSecret=shared", "backup.envSecret=s3", ...values]),
      );
      await ready(3);
    };

    const recipients = `backup.recipients={${await identityToRecipient(identity)}}`;
    await reinstall(
      "persistence.name=restored",
      "backup.url=s3://backups/a/",
      "backup.interval=5s",
      recipients,
    );
    await kubelet.runUntil(async () => (await (await s3.fetch(bucket)).text()).includes(".snap.age<"));
    await reinstall("persistence.name=new", "restore.file=s3://backups/a/", "restore.identitySecret=key");
    await check(3, "step7");
  });
});
