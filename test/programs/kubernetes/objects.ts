// What Kubernetes needs of its store, one check for each feature. The objects are in the namespace `default`.
import assert from "node:assert/strict";
import { until } from "../../support/until.js";
import type { Apiserver } from "./apiserver.js";

export const CONFIG_MAPS = "/api/v1/namespaces/default/configmaps";
const EVENTS = "/api/v1/namespaces/default/events";

export interface ConfigMap {
  readonly metadata: { readonly name: string; readonly resourceVersion: string };
  readonly data: Readonly<Record<string, string>>;
}

interface List {
  readonly metadata: { resourceVersion: string; continue: string; remainingItemCount: number };
  readonly items: readonly ConfigMap[];
}

export function configMap(name: string, data: ConfigMap["data"] = {}): object {
  return { apiVersion: "v1", kind: "ConfigMap", metadata: { name }, data };
}

async function send<T = ConfigMap>(
  server: Apiserver,
  method: string,
  path: string,
  object?: object,
): Promise<T> {
  const { status, body } = await server.request(method, path, object);
  assert.ok(status < 300, `${method} ${path}: ${status} ${body}`);
  return JSON.parse(body);
}

export function list(server: Apiserver, query = ""): Promise<List> {
  return send<List>(server, "GET", `${CONFIG_MAPS}?${query}`);
}

export async function untilStatus(server: Apiserver, path: string, status: number): Promise<void> {
  const hasStatus = async (): Promise<boolean> => (await server.request("GET", path)).status === status;
  await until(hasStatus, () => `${path} never gave ${status}`, { everyMs: 200 });
}

export async function createWithKubectl(server: Apiserver): Promise<void> {
  const metadata = { name: "first" };
  const items = [
    configMap("first", { text: "one" }),
    { apiVersion: "v1", kind: "Secret", metadata, stringData: { text: "two" } },
  ];
  await untilStatus(server, "/api/v1/namespaces/default", 200);
  await server.kubectl(["create", "--validate=false", "-f", "-"], { apiVersion: "v1", kind: "List", items });
  const texts = await server.kubectl(["get", "configmap/first", "secret/first", "-o=jsonpath={..data.text}"]);
  assert.equal(texts, `one ${btoa("two")}`);
}

/** Events have a lease. Needs a short `--event-ttl`. */
export async function eventExpires(server: Apiserver): Promise<void> {
  const involvedObject = { kind: "ConfigMap", namespace: "default", name: "first" };
  await send(server, "POST", EVENTS, { metadata: { name: "brief" }, involvedObject });
  await untilStatus(server, `${EVENTS}/brief`, 404);
}

export async function staleUpdateConflicts(server: Apiserver): Promise<void> {
  const path = `${CONFIG_MAPS}/contested`;
  const old = await send(server, "POST", CONFIG_MAPS, configMap("contested"));
  await send(server, "PUT", path, { ...old, data: { winner: "one" } });
  assert.equal((await server.request("PUT", path, { ...old, data: { winner: "other" } })).status, 409);
}

export async function pagesShowOneMoment(server: Apiserver): Promise<void> {
  for (let i = 0; i < 10; i += 1) await send(server, "POST", CONFIG_MAPS, configMap(`page-${i}`));
  const all = await list(server);
  const first = await list(server, "limit=4");
  await send(server, "DELETE", `${CONFIG_MAPS}/page-9`);
  const rest = await list(server, `continue=${first.metadata.continue}`);
  assert.equal(first.metadata.remainingItemCount, rest.items.length);
  assert.deepEqual([...first.items, ...rest.items], all.items);
}

export async function largeObjectFits(server: Apiserver): Promise<void> {
  const data = { text: "0123456789".repeat(100_000) };
  await send(server, "POST", CONFIG_MAPS, configMap("large", data));
  assert.deepEqual((await send(server, "GET", `${CONFIG_MAPS}/large`)).data, data);
  await send(server, "DELETE", `${CONFIG_MAPS}/large`);
}

/** After a write to another resource, only a progress notification tells the cache that it is up to date. */
export async function cacheServesLists(server: Apiserver): Promise<void> {
  const served = /^apiserver_watch_cache_consistent_read_total.*"false".*"configmaps".*"true"\} (\d+)$/m;
  const count = async () => Number(served.exec((await server.request("GET", "/metrics")).body)?.[1] ?? 0);
  const before = await count();
  for (const text of ["a", "b", "c"]) {
    await send(server, "PATCH", `${CONFIG_MAPS}/first`, { data: { text } });
    await send(server, "PATCH", "/api/v1/namespaces/default/secrets/first", { stringData: { text } });
    const { items } = await list(server);
    assert.equal(items.find(({ metadata }) => metadata.name === "first")?.data.text, text);
  }
  assert.ok((await count()) >= before + 3, "the lists were not served from the cache");
}

/** Needs a short `--etcd-compaction-interval`. */
export async function oldVersionExpires(server: Apiserver): Promise<void> {
  const { resourceVersion } = (await list(server)).metadata;
  await send(server, "DELETE", `${CONFIG_MAPS}/first`);
  await untilStatus(
    server,
    `${CONFIG_MAPS}?resourceVersion=${resourceVersion}&resourceVersionMatch=Exact`,
    410,
  );
}
