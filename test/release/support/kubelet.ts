// Stands in for the kubelet, the storage and the name server of a Kubernetes cluster: runs the pods that the real
// controllers create, probes them, and reports which are ready. A pod that ends is not started again.
import assert from "node:assert/strict";
import { chmodSync, chownSync, mkdirSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Apiserver } from "../../programs/kubernetes/apiserver.js";
import { get } from "../../support/real-cluster.js";
import { scratchFolder } from "../../support/scratch-folder.js";
import { Container, type ContainerSpec, type Mount, type Network } from "./containers.js";
import type { Image } from "./image.js";

const ROUND_MS = 250;

interface Metadata {
  readonly name: string;
  readonly uid: string;
  readonly labels?: Record<string, string>;
  readonly deletionTimestamp?: string;
}

interface Probe {
  readonly httpGet: { readonly path: string; readonly port: string };
}

interface PodContainer {
  readonly command?: string[];
  readonly args: readonly string[];
  readonly env: readonly { name: string; value?: string; valueFrom?: { fieldRef: { fieldPath: string } } }[];
  readonly envFrom?: readonly { readonly secretRef: { readonly name: string } }[];
  readonly volumeMounts: readonly { name: string; mountPath: string; readOnly?: boolean }[];
  readonly resources: { readonly limits: { readonly memory: string } };
  readonly ports?: readonly { readonly name: string; readonly containerPort: number }[];
  readonly startupProbe: Probe;
  readonly livenessProbe: Probe;
  readonly readinessProbe: Probe;
}

interface Volume {
  readonly name: string;
  readonly secret?: { readonly secretName: string };
  readonly persistentVolumeClaim?: { readonly claimName: string };
}

interface PodObject {
  readonly metadata: Metadata;
  readonly spec: {
    readonly hostname?: string;
    readonly subdomain: string;
    readonly securityContext: { runAsUser: number; runAsGroup: number; fsGroup: number };
    readonly volumes: readonly Volume[];
    readonly initContainers?: readonly PodContainer[];
    readonly containers: readonly [PodContainer];
  };
}

interface Service {
  readonly metadata: Metadata;
  readonly spec: { clusterIP: string; selector: Record<string, string>; publishNotReadyAddresses?: boolean };
}

export interface Pod {
  readonly object: PodObject;
  readonly address: string;
  readonly container: Container;
  isReady: boolean;
}

export class Kubelet {
  /** By name. */
  readonly pods = new Map<string, Pod>();
  /** How the deleted pods have exited. */
  readonly exits: string[] = [];
  readonly #api: Apiserver;
  readonly #namespace: string;
  readonly #network: Network;
  readonly #image: Image;
  /** The folder of each claim, by its uid. */
  readonly #claims = new Map<string, string>();
  /** The name of the secret in each folder. */
  readonly #secrets = new Map<string, string>();

  constructor(api: Apiserver, namespace: string, network: Network, image: Image) {
    this.#api = api;
    this.#namespace = namespace;
    this.#network = network;
    this.#image = image;
  }

  /** Works until the condition holds. */
  async runUntil(isDone: () => boolean | Promise<boolean>): Promise<void> {
    for (const end = performance.now() + 180_000; ; await sleep(ROUND_MS)) {
      await this.#round();
      if (await isDone()) return;
      assert.ok(performance.now() < end, `waited for ${isDone}\n${this.logs}`);
    }
  }

  /** Brings the present content of the secrets to the running pods. */
  async updateSecrets(): Promise<void> {
    for (const [folder, name] of this.#secrets) await this.#writeSecret(name, folder);
  }

  get logs(): string {
    return [...this.pods].map(([name, { container }]) => `${name}:\n${container.running.output}`).join("\n");
  }

  /** The objects of a kind, such as `pods`. */
  async list<T = { readonly metadata: Metadata }>(kind: string): Promise<T[]> {
    const { status, body } = await this.#api.request("GET", `/api/v1/namespaces/${this.#namespace}/${kind}`);
    assert.equal(status, 200, body);
    return JSON.parse(body).items;
  }

  async #round(): Promise<void> {
    const objects = await this.list<PodObject>("pods");
    for (const [name, { object, container }] of this.pods) {
      if (objects.some(({ metadata }) => metadata.uid === object.metadata.uid)) continue;
      this.exits.push(`${name}: ${await container.stop()}`);
      this.pods.delete(name);
    }
    for (const object of objects) if (!this.pods.has(object.metadata.name)) await this.#start(object);
    // As in a real cluster, a pod may run before its name exists.
    await this.#publishNames();
    await Promise.all([...this.pods.values()].map((pod) => this.#probe(pod)));
  }

  async #start(object: PodObject): Promise<void> {
    const { volumes, securityContext, initContainers = [], containers } = object.spec;
    const folders = new Map<string, string>();
    for (const volume of volumes) {
      const folder = await this.#folderOf(volume, securityContext.fsGroup);
      if (folder === null) return;
      folders.set(volume.name, folder);
    }
    const address = await this.#network.newAddress();
    const run = async (container: PodContainer): Promise<Container> => {
      const env: Record<string, string> = {};
      for (const { secretRef } of container.envFrom ?? [])
        for (const [name, base64] of await this.#secret(secretRef.name)) env[name] = atob(base64);
      return new Container(this.#network, {
        image: { ...this.#image, entrypoint: container.command ?? this.#image.entrypoint },
        address,
        ...specOf(object, container, folders, env),
      });
    };
    for (const each of initContainers) await (await run(each)).running.succeeded();
    this.pods.set(object.metadata.name, {
      object,
      address,
      container: await run(containers[0]),
      isReady: false,
    });
  }

  /** Null while a claim is missing, or is being deleted. */
  async #folderOf({ secret, persistentVolumeClaim }: Volume, group: number): Promise<string | null> {
    const fresh = (): string => {
      const folder = scratchFolder();
      chownSync(folder, 0, group);
      chmodSync(folder, 0o2775);
      return folder;
    };
    if (persistentVolumeClaim !== undefined) {
      const claims = await this.list("persistentvolumeclaims");
      const claim = claims.find(
        ({ metadata }) => metadata.name === persistentVolumeClaim.claimName,
      )?.metadata;
      if (claim === undefined || claim.deletionTimestamp !== undefined) return null;
      if (!this.#claims.has(claim.uid)) {
        this.#claims.set(claim.uid, fresh());
        mkdirSync(join(this.#claims.get(claim.uid)!, "lost+found"), 0o700);
      }
      return this.#claims.get(claim.uid)!;
    }
    const folder = fresh();
    if (secret === undefined) return folder;
    this.#secrets.set(folder, secret.secretName);
    await this.#writeSecret(secret.secretName, folder);
    return folder;
  }

  async #writeSecret(name: string, folder: string): Promise<void> {
    for (const [key, base64] of await this.#secret(name)) {
      writeFileSync(join(folder, ".new"), base64, "base64");
      renameSync(join(folder, ".new"), join(folder, key));
    }
  }

  async #secret(name: string): Promise<[key: string, base64: string][]> {
    const secrets = await this.list<{ metadata: Metadata; data: Record<string, string> }>("secrets");
    const { data } = secrets.find(({ metadata }) => metadata.name === name)!;
    return Object.entries(data);
  }

  async #publishNames(): Promise<void> {
    const names: [string, string][] = [];
    for (const { metadata, spec } of await this.list<Service>("services")) {
      const domain = `${metadata.name}.${this.#namespace}.svc.cluster.local`;
      for (const { object, address, isReady } of this.pods.values()) {
        const isSelected = Object.entries(spec.selector).every(
          ([key, value]) => object.metadata.labels?.[key] === value,
        );
        if (!isSelected || !(isReady || spec.publishNotReadyAddresses)) continue;
        // A service that is not headless would have one address that leads to these.
        names.push([address, domain]);
        if (spec.clusterIP === "None" && object.spec.subdomain === metadata.name)
          names.push([address, `${object.spec.hostname}.${domain}`]);
      }
    }
    this.#network.setNames(names);
  }

  /** A pod is ready once it has passed all three probes, and for as long as it runs. */
  async #probe(pod: Pod): Promise<void> {
    const { metadata, spec } = pod.object;
    const { ports, startupProbe, livenessProbe, readinessProbe } = spec.containers[0];
    if (ports === undefined) return;
    const passes = async ({ httpGet: { port, path } }: Probe): Promise<boolean> =>
      (await get(
        `http://${pod.address}:${ports.find(({ name }) => name === port)!.containerPort}${path}`,
      )) !== null;
    const isReady =
      pod.container.running.isRunning &&
      (pod.isReady ||
        ((await passes(startupProbe)) && (await passes(livenessProbe)) && (await passes(readinessProbe))));
    if (isReady === pod.isReady) return;
    pod.isReady = isReady;
    const conditions = [{ type: "Ready", status: isReady ? "True" : "False" }];
    const path = `/api/v1/namespaces/${this.#namespace}/pods/${metadata.name}/status`;
    const change = { metadata: { uid: metadata.uid }, status: { phase: "Running", conditions } };
    const { status, body } = await this.#api.request("PATCH", path, change);
    // It may have been deleted, or replaced, meanwhile.
    assert.ok([200, 404, 409].includes(status) || /metadata\.uid/.test(body), body);
  }
}

function specOf(
  { metadata, spec }: PodObject,
  container: PodContainer,
  folders: ReadonlyMap<string, string>,
  env: Record<string, string>,
): Omit<ContainerSpec, "image" | "address"> {
  const expand = (text: string): string => text.replace(/\$\((\w+)\)/g, (whole, name) => env[name] ?? whole);
  for (const { name, value, valueFrom } of container.env) {
    if (valueFrom !== undefined) assert.equal(valueFrom.fieldRef.fieldPath, "metadata.name");
    env[name] = value === undefined ? metadata.name : expand(value);
  }
  return {
    hostname: spec.hostname ?? metadata.name,
    args: container.args.map(expand),
    env,
    user: `${spec.securityContext.runAsUser}:${spec.securityContext.runAsGroup}`,
    memoryLimit: Number(/^(\d+)Gi$/.exec(container.resources.limits.memory)![1]) * 2 ** 30,
    mounts: container.volumeMounts.map(
      ({ name, mountPath, readOnly = false }): Mount => ({
        source: folders.get(name)!,
        target: mountPath,
        isReadOnly: readOnly,
      }),
    ),
  };
}
