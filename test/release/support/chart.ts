// Helm, and a Kubernetes to install the chart in: a real kube-apiserver, real controllers, and our `Kubelet`.
import { join } from "node:path";
import { daysFromNow, makeAuthority } from "../../../src/transport/tls/certificates-for-tests.js";
import { makeCertificate } from "../../../src/transport/tls/make-certificate.js";
import { Apiserver, findKubernetes } from "../../programs/kubernetes/apiserver.js";
import { start } from "../../support/process.js";
import { RealCluster } from "../../support/real-cluster.js";
import { scratchFolder } from "../../support/scratch-folder.js";
import { Network } from "./containers.js";
import { buildImage } from "./image.js";
import { Kubelet } from "./kubelet.js";
import { outputOf, tool, UNPACKED } from "./release.js";

export const CHART = join(UNPACKED, "deploy/helm/synod");
export const NAMESPACE = "store";
export const DOMAIN = `synod-peers.${NAMESPACE}.svc.cluster.local`;
const CONTROLLERS = "statefulset,serviceaccount,disruption,garbagecollector,pvc-protection";
export const IMAGE = "image.repository=synod";
export const BACKUPS = "backup.volume.persistentVolumeClaim.claimName=backups";

export const env = { HOME: scratchFolder(), KUBECONFIG: "/dev/null" };
export const set = (values: readonly string[]): string[] => values.flatMap((value) => ["--set", value]);
export const helm = (...args: string[]) =>
  outputOf(tool("helm"), [...args, "--namespace", NAMESPACE], { env });

/** The namespace has the claim `backups`, and the secrets `shared`, `peers` and `clients`. */
export async function startKubernetes() {
  const store = await RealCluster.start(1);
  const flags = ["--enable-priority-and-fairness=false"];
  const [image, network] = await Promise.all([buildImage(), Network.create()]);
  const api = await Apiserver.start([`http://${store.endpoint(0)}`], flags);
  env.KUBECONFIG = await api.kubeconfig();
  const alone = ["--leader-elect=false", "--secure-port=0", "--kube-api-qps=200", "--kube-api-burst=200"];
  start(findKubernetes("kube-controller-manager"), [
    `--kubeconfig=${env.KUBECONFIG}`,
    `--controllers=${CONTROLLERS}`,
    ...alone,
  ]);
  const kubelet = new Kubelet(api, NAMESPACE, network, image);

  const kubectl = (args: string, object?: unknown) =>
    api.kubectl(["-n", NAMESPACE, ...args.split(" ")], object);
  const secret = (name: string, stringData: object) => ({
    apiVersion: "v1",
    kind: "Secret",
    metadata: { name },
    stringData,
  });
  const certificate = async (name: string, hosts: string[]) => {
    const issuer = await makeAuthority(`CA of ${name}`);
    const usages = ["server", "client"] as const;
    const { cert, key } = await makeCertificate({
      commonName: name,
      hosts,
      usages,
      issuer,
      notAfter: daysFromNow(1),
    });
    return secret(name, { "tls.crt": cert, "tls.key": key, "ca.crt": issuer.cert });
  };
  const labels = { "pod-security.kubernetes.io/enforce": "restricted" };
  const claim = { accessModes: ["ReadWriteMany"], resources: { requests: { storage: "1Gi" } } };
  const items = [
    { apiVersion: "v1", kind: "Namespace", metadata: { name: NAMESPACE, labels } },
    { apiVersion: "v1", kind: "PersistentVolumeClaim", metadata: { name: "backups" }, spec: claim },
    secret("shared", { secret: "a secret that is long enough" }),
    await certificate("peers", [DOMAIN, `*.${DOMAIN}`]),
    await certificate("clients", [`synod.${NAMESPACE}.svc.cluster.local`, `*.${DOMAIN}`]),
  ];
  await kubectl("create --validate=false -f -", { apiVersion: "v1", kind: "List", items });
  const uids = (): string[] => [...kubelet.pods.values()].map(({ object }) => object.metadata.uid);
  /** Waits for so many pods that are ready, and not among `gone`. */
  const ready = (count: number, gone: readonly string[] = []) =>
    kubelet.runUntil(
      () =>
        kubelet.pods.size === count &&
        [...kubelet.pods.values()].every(
          ({ isReady, object }) => isReady && !gone.includes(object.metadata.uid),
        ),
    );

  const close = async (): Promise<void> => {
    await Promise.all([...kubelet.pods.values()].map(({ container }) => container.stop("SIGKILL")));
    await api.stop();
    await store.close();
  };
  return { api, kubelet, network, kubectl, uids, ready, close };
}
