// kube-apiserver and kubectl. As with kubeadm, the apiserver reaches the members over TLS with a client certificate.
// It spreads its calls over all members, so a fault of any member affects it.
import { CertificateFolder } from "../../../src/transport/tls/certificates-for-tests.js";
import type { RealCluster } from "../../support/real-cluster.js";
import { FAULTS, type Program, type Trial, whileMemberIs } from "../trial.js";
import { Apiserver } from "./apiserver.js";
import * as objects from "./objects.js";
import { Workload } from "./workload.js";

interface Store {
  readonly cluster: RealCluster;
  /** Starts an apiserver on the cluster. */
  readonly serve: (...flags: string[]) => Promise<Apiserver>;
}

export async function startStore(trial: Trial): Promise<Store> {
  const certificates = await CertificateFolder.make({
    after: (cleanup) => trial.atEnd(cleanup as () => void),
  });
  const { caFile } = certificates;
  const cluster = await trial.startCluster({
    certificate: await certificates.issue(),
    flags: ["--client-cert-auth", `--trusted-ca-file=${caFile}`, "--watch-progress-notify-interval=5s"],
  });
  const { cert, key } = await certificates.issueFiles("apiserver", { usages: ["client"] });
  const urls = cluster.members.map((_, i) => `https://${cluster.secureEndpoint(i)}`);
  const tls = [`--etcd-cafile=${caFile}`, `--etcd-certfile=${cert}`, `--etcd-keyfile=${key}`];
  const serve = async (...flags: string[]): Promise<Apiserver> => {
    const server = await Apiserver.start(urls, [...tls, ...flags]);
    trial.atEnd(() => server.stop());
    return server;
  };
  return { cluster, serve };
}

async function run(trial: Trial): Promise<void> {
  const { cluster, serve } = await startStore(trial);
  const server = await trial.step("the apiserver gets ready", () => serve("--event-ttl=3s"));
  await trial.step("kubectl creates and gets objects", () => objects.createWithKubectl(server));
  await trial.step("an update of an old version is a conflict", () => objects.staleUpdateConflicts(server));
  await trial.step("the pages of a list show one moment", () => objects.pagesShowOneMoment(server));
  await trial.step("an object of 1 MB", () => objects.largeObjectFits(server));
  await trial.step("consistent lists come from the watch cache", () => objects.cacheServesLists(server));
  await trial.step("an event expires", () => objects.eventExpires(server));

  const workload = new Workload(server, (await objects.list(server)).metadata.resourceVersion);
  trial.atEnd(() => workload.stop());
  const count = trial.isQuick ? 24 : 200;
  for (const fault of FAULTS) {
    await trial.step(`the leader is ${fault}: writes go on, and a watch sees each of them once`, async () => {
      await workload.create(count);
      await whileMemberIs(fault, cluster, await cluster.leader(), async () => {
        await workload.create(count);
        // If the watch cache uses a member that is paused, this waits until the apiserver gives up on it.
        if (!trial.isQuick) await workload.checkWatch();
      });
      await workload.checkWatch();
      await server.ready();
      await workload.checkList(server);
    });
  }
  if (trial.isQuick) return;

  const second = await trial.step("everything is killed: a new apiserver finds all objects", async () => {
    await server.stop();
    await Promise.all(cluster.members.map((_, i) => cluster.signal(i, "SIGKILL")));
    for (const i of cluster.members.keys()) cluster.launch(i);
    const next = await serve("--etcd-compaction-interval=3s");
    await workload.checkList(next);
    return next;
  });
  await trial.step("it compacts the store", () => objects.oldVersionExpires(second));
}

export const kubernetes: Program = { name: "kubernetes", what: "kube-apiserver and kubectl, over TLS", run };
