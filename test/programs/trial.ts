// What a program under test is given: three real members of Synod or of etcd, faults for them, and a way to run steps.
import { callGateway, postToGateway } from "../support/gateway-calls.js";
import { type ClusterOptions, get, RealCluster } from "../support/real-cluster.js";
import { until } from "../support/until.js";

export interface Program {
  readonly name: string;
  readonly what: string;
  /** It needs Synod, so `--etcd` leaves it out. */
  readonly hasNoControl?: true;
  /** `--quick` leaves it out, unless it is named. */
  readonly hasNoShortForm?: true;
  /** Rejects at the first step that fails, because each step builds on those before it. */
  readonly run: (trial: Trial) => Promise<void>;
}

export interface TrialOptions {
  /** The path of etcd if this is the control, otherwise null. */
  readonly etcd: string | null;
  readonly isQuick: boolean;
}

/** `kill -9` and a restart, or SIGSTOP and SIGCONT. */
export type Fault = "killed" | "paused";

export const FAULTS: readonly Fault[] = ["killed", "paused"];

/** etcd's defaults, for both systems. Synod's are too short while many clusters start on few cores. */
const TIMING = ["--heartbeat-interval=100", "--election-timeout=1000"];

/** One run of one program. */
export class Trial {
  readonly etcd: string | null;
  readonly isQuick: boolean;
  /** How many steps have passed. */
  passed = 0;
  readonly #name: string;
  readonly #cleanups: (() => unknown)[] = [];

  constructor(name: string, { etcd, isQuick }: TrialOptions) {
    this.#name = name;
    this.etcd = etcd;
    this.isQuick = isQuick;
  }

  /** Starts the members, which are stopped when the trial ends. */
  async startCluster(options: ClusterOptions = {}, count = 3): Promise<RealCluster> {
    const cluster = await RealCluster.start(count, {
      ...options,
      flags: [...TIMING, ...(options.flags ?? [])],
      ...(this.etcd === null ? {} : { command: [this.etcd] }),
    });
    this.atEnd(() => cluster.close());
    return cluster;
  }

  async step<T>(what: string, work: () => Promise<T>): Promise<T> {
    const start = performance.now();
    try {
      const result = await work();
      this.passed += 1;
      console.log(`${this.#name}: ${what} (${((performance.now() - start) / 1000).toFixed(0)} s)`);
      return result;
    } catch (cause) {
      throw new Error(`failed: ${what}`, { cause });
    }
  }

  /** What was added last runs first. */
  atEnd(cleanup: () => unknown): void {
    this.#cleanups.unshift(cleanup);
  }

  async end(): Promise<void> {
    for (const cleanup of this.#cleanups.splice(0)) await cleanup();
  }
}

/** Kills or pauses member `i`, runs `meanwhile`, brings the member back, and waits until all members serve. */
export async function whileMemberIs<T>(
  fault: Fault,
  cluster: RealCluster,
  i: number,
  meanwhile: () => Promise<T>,
): Promise<T> {
  await cluster.signal(i, fault === "killed" ? "SIGKILL" : "SIGSTOP");
  const result = await meanwhile();
  if (fault === "killed") cluster.launch(i);
  else await cluster.signal(i, "SIGCONT");
  await cluster.ready();
  return result;
}

/** Waits until the members other than `gone` have a leader again. */
export async function othersServe(cluster: RealCluster, gone: number): Promise<void> {
  for (const endpoint of cluster.endpoints.filter((_, i) => i !== gone)) {
    await until(
      () => get(`http://${endpoint}/health`),
      () => cluster.outputs,
      { everyMs: 100 },
    );
  }
}

/** So that a fault of member `i` also causes an election. `token`: of root, if the cluster has users. */
export async function makeLeader(cluster: RealCluster, i: number, token = ""): Promise<void> {
  const targetID = (await callGateway(cluster.endpoint(i), "maintenance/status", {}, token)).header.member_id;
  let answer = "";
  // On a busy machine, an election can come between finding the leader and asking it.
  const leads = async (): Promise<boolean> => {
    const leader = await cluster.leader();
    if (leader === i) return true;
    const response = await postToGateway(
      cluster.endpoint(leader),
      "maintenance/transfer-leadership",
      { targetID },
      token,
    );
    answer = await response.text();
    return false;
  };
  await until(leads, () => answer, { everyMs: 100 });
}

/** Stops and starts every member in order, the leader last, and calls `work` again and again meanwhile. */
export async function duringRollingRestart(
  cluster: RealCluster,
  work: () => Promise<unknown>,
): Promise<void> {
  const leader = await cluster.leader();
  let isOver = false;
  const restart = async (): Promise<void> => {
    try {
      for (const step of [1, 2, 3]) await cluster.restart((leader + step) % 3);
    } finally {
      isOver = true;
    }
  };
  const repeat = async (): Promise<void> => {
    while (!isOver) await work();
  };
  // Both must have ended, or a member would be started after the cluster was closed.
  for (const result of await Promise.allSettled([restart(), repeat()]))
    if (result.status === "rejected") throw result.reason;
}
