// `npm run bench -- replace`: three members are replaced by new ones, one after the other, while clients write to a
// cluster with many keys. All clients run in this process, and go on at another member when one is gone.

import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { type Client, ClientError, connect } from "../src/client/index.js";
import { RealCluster } from "../test/support/real-cluster.js";
import { isVoter, type ListedMember, listedBy } from "../test/system/cluster/member-list.js";
import { withClusters } from "./clusters.js";

const MINUTES = 5;
const POLL_MS = 100;
const VALUE = new Uint8Array(256).fill(120);

/** Clients that put keys at random all the time. */
class Writers {
  readonly #work: Promise<unknown>;
  #isOver: boolean;
  /** How many puts have been acknowledged in each second. */
  readonly #seconds: number[];
  readonly #since: number;
  failed: number;

  constructor(client: Client, clients: number, keys: number) {
    this.#isOver = false;
    this.#seconds = [];
    this.#since = performance.now();
    this.failed = 0;
    const write = async (): Promise<void> => {
      while (!this.#isOver) {
        if (await isPut(client, `key/${Math.floor(Math.random() * keys)}`)) {
          const second = this.second;
          this.#seconds[second] = (this.#seconds[second] ?? 0) + 1;
        } else this.failed += 1;
      }
    };
    this.#work = Promise.all(Array.from({ length: clients }, write));
  }

  /** The current one, from 0. */
  get second(): number {
    return Math.floor((performance.now() - this.#since) / 1000);
  }

  /** Puts in each second from `from` up to but without `to`. */
  rates(from: number, to: number): number[] {
    return Array.from({ length: to - from }, (_, i) => this.#seconds[from + i] ?? 0);
  }

  async stop(): Promise<void> {
    this.#isOver = true;
    await this.#work;
  }
}

/** False if the client has given up, which it does after ten seconds. */
async function isPut(client: Client, key: string): Promise<boolean> {
  try {
    await client.put(key, VALUE);
    return true;
  } catch (error) {
    if (error instanceof ClientError) return false;
    throw error;
  }
}

const mean = (values: readonly number[]): number => values.reduce((a, b) => a + b, 0) / values.length;

async function fill(client: Client, keys: number): Promise<void> {
  let next = 0;
  const write = async (): Promise<void> => {
    while (next < keys) {
      const key = `key/${next}`;
      next += 1;
      while (!(await isPut(client, key)));
    }
  };
  await Promise.all(Array.from({ length: 200 }, write));
}

/** From any member that answers. */
async function listOf(cluster: RealCluster): Promise<readonly ListedMember[]> {
  for (;;) {
    for (const [i, { running }] of cluster.members.entries()) {
      const list = running === null ? null : await listedBy(cluster.endpoint(i));
      if (list !== null) return list;
    }
    await sleep(POLL_MS);
  }
}

/** Resolves when member `next` votes instead of member `old`. */
async function replace(cluster: RealCluster, old: number, next: number): Promise<void> {
  const { name } = cluster.members[next]!;
  const before = await listOf(cluster);
  const replaced = before.find((member) => member.name === cluster.members[old]!.name)!;
  const response = await fetch(`http://${cluster.endpoint(old)}/v3/cluster/member/add`, {
    method: "POST",
    body: JSON.stringify({ peerURLs: [cluster.peerUrl(next)], replaces: replaced.ID }),
  });
  if (!response.ok) throw new Error(`a member could not be added: ${await response.text()}`);
  const all = [...before.map((member) => `${member.name}=${member.peerURLs[0]}`)];
  const known = [...all, `${name}=${cluster.peerUrl(next)}`].join(",");
  cluster.launch(next, { flags: ["--initial-cluster", known, "--initial-cluster-state", "existing"] });
  for (;;) {
    const list = await listOf(cluster);
    if (isVoter(list, name) && list.every(({ ID }) => ID !== replaced.ID)) break;
    await sleep(POLL_MS);
  }
  await cluster.signal(old, "SIGKILL");
}

interface Plan {
  readonly keys: number;
  readonly clients: number;
  readonly seconds: number;
}

async function measure(cluster: RealCluster, { keys, clients, seconds }: Plan): Promise<void> {
  const client = connect({ endpoints: cluster.endpoints });
  await fill(client, keys);
  const writers = new Writers(client, clients, keys);
  await sleep(1000 * (seconds + 1));
  const begin = writers.second;
  const took: number[] = [];
  for (const old of [0, 1, 2]) {
    const start = performance.now();
    await replace(cluster, old, old + 3);
    took.push((performance.now() - start) / 1000);
  }
  const end = writers.second + 1;
  await sleep(1000);
  await writers.stop();
  client.close();
  const alone = mean(writers.rates(begin - seconds, begin));
  const during = writers.rates(begin, end);
  const loss = (rate: number): string => `${Math.round(100 * (1 - rate / alone))} % less`;
  const each = took.map((one) => one.toFixed(1)).join(", ");
  const all = took.reduce((a, b) => a + b, 0).toFixed(1);
  console.log(`three members replaced one after the other in ${all} s (${each} s), with ${keys} keys`);
  console.log(
    `puts of ${clients} clients: ${Math.round(alone)}/s before, ${Math.round(mean(during))}/s meanwhile ` +
      `(${loss(mean(during))}), ${Math.min(...during)}/s in the slowest second (${loss(Math.min(...during))}), ` +
      `${writers.failed} failed`,
  );
}

/** Returns the exit status. */
export async function benchReplace(args: string[]): Promise<number> {
  const { values } = parseArgs({
    args,
    options: {
      keys: { type: "string", default: "100000" },
      clients: { type: "string", default: "100" },
      seconds: { type: "string", default: "10" },
    },
  });
  const plan = {
    keys: Number(values.keys),
    clients: Number(values.clients),
    seconds: Number(values.seconds),
  };
  const cluster = await RealCluster.start(3, { spares: 3 });
  await withClusters([cluster], MINUTES, () => measure(cluster, plan));
  return 0;
}
