// Real members of etcd and Synod for the tests that move data between them, and all that a client can see of that data.
import assert from "node:assert/strict";
import { callGateway, logIn, postToGateway, ROOT } from "../support/gateway-calls.js";
import { etcdProgram } from "../support/go-programs.js";
import { type ClusterOptions, RealCluster } from "../support/real-cluster.js";
import { type Release, restoreEtcd } from "./releases.js";

export const APP = { name: "app", password: "first" };
export const ALL: { key: string; range_end: string } = { key: btoa("\0"), range_end: btoa("\0") };
const FLAGS = ["--bcrypt-cost=4"];

/** One member of either system, through its JSON gateway. */
export class Store {
  readonly endpoint: string;
  token = "";

  constructor(endpoint: string) {
    this.endpoint = endpoint;
  }

  async logIn(): Promise<this> {
    this.token = await logIn(this.endpoint, ROOT);
    return this;
  }

  /** Returns the revision. */
  async call(method: string, request: object = {}): Promise<number> {
    return Number((await callGateway(this.endpoint, method, request, this.token)).header.revision);
  }

  put(key: string, value = "", lease = "0"): Promise<number> {
    return this.call("kv/put", { key: btoa(key), value: btoa(value), lease });
  }

  delete(prefix: string): Promise<number> {
    return this.call("kv/deleterange", { key: btoa(prefix), range_end: btoa(`${prefix}\xff`) });
  }

  /** In one revision, and in this order. */
  putAll(keys: readonly string[], value = ""): Promise<number> {
    const success = keys.map((key) => ({ request_put: { key: btoa(key), value: btoa(value) } }));
    return this.call("kv/txn", { success });
  }

  /** The response without its header, or the text of the error. */
  async answer(method: string, request: object = {}): Promise<Record<string, unknown>> {
    const response = await postToGateway(this.endpoint, method, request, this.token);
    const { header: _, message, ...rest } = (await response.json()) as Record<string, unknown>;
    return response.ok ? rest : { message };
  }

  /** The events of all keys from one revision up to another. */
  async events(from: number, to: number): Promise<unknown[]> {
    if (from > to) return [];
    const request = { create_request: { ...ALL, start_revision: from } };
    const events: { kv: { mod_revision: string } }[] = [];
    let text = "";
    for await (const piece of (await postToGateway(this.endpoint, "watch", request, this.token)).body!) {
      const lines = (text + Buffer.from(piece).toString()).split("\n");
      text = lines.pop()!;
      for (const { result } of lines.map((line) => JSON.parse(line))) {
        assert.ok(!result.canceled, JSON.stringify(result));
        events.push(...(result.events ?? []));
      }
      if (Number(events.at(-1)?.kv.mod_revision) >= to) break;
    }
    return events;
  }

  /** All that a client can see of the data, which is compacted at `compacted`. */
  async contents(compacted: number): Promise<unknown> {
    const revision = await this.call("kv/range", { key: btoa("a") });
    const { leases = [] } = (await this.answer("lease/leases")) as { leases?: { ID: string }[] };
    const ids = leases.map(({ ID }) => ID).sort();
    const leaseOf = async (ID: string): Promise<unknown> => {
      const { grantedTTL, keys = [] } = await this.answer("lease/timetolive", { ID, keys: true });
      return [ID, grantedTTL, (keys as string[]).sort()];
    };
    const revisions = [compacted - 1, compacted, compacted + 1, revision];
    return {
      revision,
      keys: await Promise.all(revisions.map((revision) => this.answer("kv/range", { ...ALL, revision }))),
      events: await this.events(compacted + 1, revision),
      leases: await Promise.all(ids.map(leaseOf)),
      users: [await this.answer("auth/user/list"), await this.answer("auth/user/get", { name: APP.name })],
      roles: [await this.answer("auth/role/list"), await this.answer("auth/role/get", { role: APP.name })],
    };
  }
}

export async function withCluster(
  count: number,
  options: ClusterOptions,
  use: (cluster: RealCluster) => Promise<void>,
): Promise<void> {
  const cluster = await RealCluster.start(count, { flags: FLAGS, ...options });
  try {
    await use(cluster);
  } finally {
    await cluster.close();
  }
}

export function withEtcd(use: (cluster: RealCluster) => Promise<void>): Promise<void> {
  return withCluster(1, { command: [etcdProgram("etcd")] }, use);
}

/** `args` are for `etcdutl snapshot restore`. */
export async function withRestoredEtcd(
  release: Release,
  args: readonly string[],
  use: (etcd: Store) => Promise<void>,
): Promise<void> {
  const cluster = await restoreEtcd(release, args);
  await use(new Store(cluster.endpoint(0))).finally(() => cluster.close());
}
