// Mocks on the real replica of a member, for what a test can neither see from outside nor make last.
import type { TestContext } from "node:test";
import { Unavailable } from "../../src/library/replica/calls/errors.js";
import type { KvReplica } from "../../src/server/etcd/calls/kv-replica.js";

export const FENCE_REASON = "the state differs";

/** Counts the calls of the replica from now on. `waiting`: proposals and quorum reads that have not ended. */
export function countCalls(t: TestContext, replica: KvReplica) {
  const counts = { proposed: 0, quorumReads: 0, localReads: 0, waiting: 0 };
  const propose = replica.propose.bind(replica);
  const read = replica.read.bind(replica);
  const waitFor = <T>(call: Promise<T>): Promise<T> => {
    counts.waiting += 1;
    return call.finally(() => {
      counts.waiting -= 1;
    });
  };
  t.mock.method(replica, "propose", ((command, options) => {
    counts.proposed += 1;
    return waitFor(propose(command, options));
  }) satisfies typeof propose);
  t.mock.method(replica, "read", ((query, options) => {
    counts[options?.local ? "localReads" : "quorumReads"] += 1;
    return options?.local ? read(query, options) : waitFor(read(query, options));
  }) satisfies typeof read);
  return counts;
}

/**
 * The replica acts as if its state differed from the majority's. A real fence would end by itself, as soon as the state
 * is replaced. Returns the function that ends this one.
 */
export function fence(t: TestContext, replica: KvReplica): () => void {
  const status = replica.status.bind(replica);
  const refuse = () => Promise.reject(new Unavailable(FENCE_REASON));
  const mocks = [
    t.mock.method(replica, "status", () => ({
      ...status(),
      isServing: false,
      isFenced: true,
      alarms: [FENCE_REASON],
    })),
    ...(["read", "propose", "askLeader"] as const).map((name) => t.mock.method(replica, name, refuse)),
  ];
  replica.report(FENCE_REASON);
  return () => {
    for (const { mock } of mocks) mock.restore();
  };
}
