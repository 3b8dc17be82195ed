// Tests of `synod/client` that run with Synod and with etcd. They share a cluster of three members. Each has its own
// namespace and leaves all members running.
import assert from "node:assert/strict";
import { type Client, connect } from "../../src/client/index.js";
import type { RealCluster } from "../support/real-cluster.js";

export interface ClientCase {
  readonly name: string;
  readonly run: (client: Client, cluster: RealCluster) => Promise<void>;
}

/** Runs a case with a client for its own namespace. */
export async function runCase({ name, run }: ClientCase, cluster: RealCluster): Promise<void> {
  const client = connect({ endpoints: cluster.endpoints, timeoutMs: 30_000, connectTimeoutMs: 30_000 });
  try {
    await run(client.namespace(`${name}/`), cluster);
  } finally {
    client.close();
  }
}

/** Resolves with the first `count` elements. */
export async function take<Element>(source: AsyncIterable<Element>, count: number): Promise<Element[]> {
  const elements: Element[] = [];
  for await (const element of source) {
    elements.push(element);
    if (elements.length === count) break;
  }
  assert.equal(elements.length, count);
  return elements;
}
