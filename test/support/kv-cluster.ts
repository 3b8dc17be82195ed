// In-memory replicas of the key-value machine, with logs so small that a replica which misses something needs a
// snapshot.
import { KvMachine } from "../../src/server/kv/machine.js";
import { MemoryMedium, MemoryRecordStore } from "../../src/server/kv/records/memory-record-store.js";
import type { SimNetwork } from "../../src/testing/virtual/network.js";
import { MemoryCluster } from "./memory-cluster.js";

/** `put(at, i)` writes one of 50 keys through replica `at`, with a value of `bytes` bytes. */
export function kvCluster(replicas: number, bytes: number) {
  const c = new MemoryCluster({
    replicas,
    segmentBytes: 1 << 18,
    tailBytes: 0,
    machine: () => KvMachine.open(new MemoryRecordStore(new MemoryMedium())),
  });
  const put = (at: number, i: number) => {
    const value = Buffer.alloc(bytes, 65 + (i % 26));
    const request = { key: Buffer.from(`k${i % 50}`), value, lease: 0n, prevKv: false };
    return c.replica(at).propose({
      kind: "put",
      request: { ...request, ignoreValue: false, ignoreLease: false },
    });
  };
  return { c, put };
}

/** To be called before the replicas start. A piece of a snapshot takes `ms`; replicas in the returned set send none. */
export function slowPieces(network: SimNetwork, ms: number): Set<number> {
  const silent = new Set<number>();
  const port = network.port.bind(network);
  network.port = (id, life) => {
    const made = port(id, life);
    const send: typeof made.send = (to, message) => {
      const isOfSnapshot = message.kind === "snapshotChunk" || message.kind === "snapshotOffer";
      if (isOfSnapshot && silent.has(id)) return;
      if (message.kind !== "snapshotChunk") made.send(to, message);
      else life.after(ms, () => made.send(to, message));
    };
    return { ...made, send };
  };
  return silent;
}
