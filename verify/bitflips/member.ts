// One member in its own process, which damage may end. The parent process sends it orders. Its log is short, so that it
// no longer contains what a damaged store held. Like `synod serve`, the member starts again after damage.

import { parseArgs } from "node:util";
import { StateCorrupt } from "../../src/library/machine/machine.js";
import { openStorage } from "../../src/library/node/directory/storage.js";
import { networkCounters } from "../../src/library/node/network/network-options.js";
import { TcpNetwork } from "../../src/library/node/network/tcp-network.js";
import { NodeClock } from "../../src/library/node/node-clock.js";
import { randomHex } from "../../src/library/node/random-hex.js";
import { Replica } from "../../src/library/replica/replica.js";
import { DEFAULT_ALPHA, DEFAULT_DIGEST_INTERVAL } from "../../src/paxos/cluster/genesis.js";
import { Paxos } from "../../src/paxos/paxos.js";
import { put, range } from "../../src/server/kv/requests/requests-for-tests.js";
import type { KvAnswer, KvCommand, KvQuery, KvResult } from "../../src/server/kv/state/commands.js";
import { openKv } from "../../src/server/lmdb/kv-opening.js";
import { checkpointing } from "../../test/support/checkpointing.js";

interface MemberPlan {
  readonly id: number;
  readonly dataDir: string;
  /** The ports of replicas 1, 2, ... on this machine. */
  readonly ports: readonly number[];
}

export type Order =
  | { readonly kind: "put"; readonly key: string; readonly value: string }
  | { readonly kind: "get"; readonly key: string; readonly local: boolean }
  /** Every key with its value, one per line. */
  | { readonly kind: "all" }
  /** A hash of the complete state with its history, as this replica has it. */
  | { readonly kind: "hash" }
  | { readonly kind: "status" }
  | { readonly kind: "stop" };

export type Report =
  | { readonly kind: "ready" }
  | { readonly kind: "fault"; readonly text: string }
  | { readonly kind: "done"; readonly number: number; readonly value: string }
  | { readonly kind: "failed"; readonly number: number; readonly name: string; readonly text: string };

type KvReplica = Replica<KvCommand, KvResult, KvQuery, KvAnswer>;

/** Frequent checkpoints of the index, so that damage hits them too. */
const PACE = checkpointing(150, 100, 1, 40);

function newReplica({ id, dataDir, ports }: MemberPlan): KvReplica {
  const counters = networkCounters();
  const host = "127.0.0.1";
  const members = new Map(ports.map((port, i) => [i + 1, { host, port }]));
  return new Replica<KvCommand, KvResult, KvQuery, KvAnswer>({
    id,
    cluster: {
      token: "bitflips",
      members: ports.map((port, i) => ({ id: i + 1, address: `${host}:${port}` })),
      alpha: DEFAULT_ALPHA,
      quorum: "majority",
      digestInterval: DEFAULT_DIGEST_INTERVAL,
    },
    openStorage: (prepare) =>
      openStorage(dataDir, (path, tell) => openKv(path, { isAlone: false, sizes: PACE, tell }), prepare),
    network: new TcpNetwork({ listen: members.get(id)!, members, counters }),
    clock: new NodeClock(),
    randomHex,
    makeCore: (core) => new Paxos(core),
    heartbeatMs: 50,
    electionMs: 500,
    requestTimeoutMs: 4000,
    segmentBytes: 1 << 16,
    tailBytes: 0,
  });
}

function report(what: Report): void {
  process.send!(what);
}

async function answer(replica: KvReplica, order: Order): Promise<string> {
  switch (order.kind) {
    case "put": {
      const result = await replica.propose(put(order.key, order.value));
      return String(result.revision);
    }
    case "get": {
      const request = range(order.key);
      const found = await replica.read({ kind: "range", request }, { local: order.local });
      if (found.kind !== "range") throw new TypeError(`a range was answered with ${found.kind}`);
      return textOf(found.response.kvs);
    }
    case "all": {
      const found = await replica.read({ kind: "range", request: range("\0", { rangeEnd: "\0" }) });
      if (found.kind !== "range") throw new TypeError(`a range was answered with ${found.kind}`);
      return textOf(found.response.kvs);
    }
    case "hash": {
      const found = await replica.read({ kind: "hash" });
      if (found.kind !== "hash") throw new TypeError(`a hash was answered with ${found.kind}`);
      return `${found.revision} ${found.hash}`;
    }
    case "status":
      return JSON.stringify(replica.status());
    case "stop":
      await replica.close();
      return "";
  }
}

function textOf(kvs: readonly { readonly key: Uint8Array; readonly value: Uint8Array }[]): string {
  return kvs
    .map(({ key, value }) => `${Buffer.from(key).toString()} ${Buffer.from(value).toString()}`)
    .join("\n");
}

async function live(plan: MemberPlan): Promise<void> {
  let replica: KvReplica;
  process.on("message", ({ number, order }: { number: number; order: Order }) => {
    answer(replica, order).then(
      (value) => {
        report({ kind: "done", number, value });
        if (order.kind === "stop") process.disconnect!();
      },
      (error: Error) => report({ kind: "failed", number, name: error.name, text: error.message }),
    );
  });
  process.on("disconnect", () => process.exit(0));
  while (true) {
    replica = newReplica(plan);
    replica.on("fault", ({ text }) => report({ kind: "fault", text }));
    replica.start();
    replica.ready().then(
      () => report({ kind: "ready" }),
      (error: Error) => report({ kind: "fault", text: `not ready: ${error.message}` }),
    );
    const error = await replica.crashed;
    await replica.close();
    if (!(error instanceof StateCorrupt)) throw error;
  }
}

/** From the flags of `synod serve`, of which it ignores the others. */
function readPlan(): MemberPlan {
  const text = { type: "string" } as const;
  const { values } = parseArgs({
    options: { name: text, "data-dir": text, "initial-cluster": text },
    strict: false,
  });
  const members = String(values["initial-cluster"]).split(",");
  return {
    id: members.findIndex((member) => member.startsWith(`${values.name}=`)) + 1,
    dataDir: String(values["data-dir"]),
    ports: members.map((member) => Number(member.split(":").at(-1))),
  };
}

await live(readPlan());
