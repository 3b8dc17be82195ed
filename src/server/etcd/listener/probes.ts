// Health checks over HTTP for load balancers and Kubernetes, as in etcd: /health covers the whole member, /livez says
// whether a restart would help, /readyz whether it can serve requests.
import { AlarmType } from "../../../transport/proto/gen/rpc.js";
import { activeAlarms, WAITS_TO_VOTE } from "../calls/alarms.js";
import { type KvReplica, limitsOf } from "../calls/kv-replica.js";
import { storeStatusOf } from "../calls/store-status.js";
import type { Target } from "./target.js";

export interface Reply {
  readonly status: number;
  readonly contentType: string;
  readonly body: string;
  /** Of a redirect. */
  readonly location?: string;
}

export const JSON_TYPE = "application/json";
export const TEXT_TYPE = "text/plain; charset=utf-8";

/** Resolves with the problem, or null. */
type Check = () => Promise<string | null>;

export class Probes {
  readonly #replica: KvReplica;
  readonly #timeoutMs: number;
  readonly #checks: Readonly<Record<string, ReadonlyMap<string, Check>>>;

  constructor(replica: KvReplica, timeoutMs: number) {
    this.#replica = replica;
    this.#timeoutMs = timeoutMs;
    this.#checks = {
      "/livez": new Map([["serializable_read", () => this.#isAlive()]]),
      "/readyz": new Map([
        ["data_corruption", async () => this.#corruption()],
        ["serializable_read", () => this.#read(true)],
        ["linearizable_read", () => this.#read(false)],
        ["non_learner", async () => this.#lacksVote()],
      ]),
    };
  }

  /** Null: there is no check at this path. */
  handlerOf({ path, query }: Target): (() => Promise<Reply>) | null {
    const excluded = query.getAll("exclude");
    if (path === "/health") {
      return () => this.#health(query.get("serializable") === "true", excluded);
    }
    const [, group, , only] = /^(\/[^/]*)(\/([^/]+))?$/.exec(path) ?? [];
    const checks = Object.hasOwn(this.#checks, group ?? "") ? [...this.#checks[group!]!] : [];
    const asked = checks.filter(([name]) => (only === undefined ? !excluded.includes(name) : name === only));
    if (checks.length === 0 || (only !== undefined && asked.length === 0)) return null;
    return () => run(asked, query.has("verbose"));
  }

  /**
   * Healthy means: no alarm, a known leader, a vote that counts, and a successful quorum read. With `serializable` a
   * local read is enough.
   */
  async #health(isSerializable: boolean, excluded: readonly string[]): Promise<Reply> {
    const { isOutOfSpace, leader, waitsToVote } = this.#replica.status();
    const limits = limitsOf(this.#replica);
    const isFull = isOutOfSpace || limits.isFull || limits.isRaised(AlarmType.NOSPACE);
    if (isFull && !excluded.includes("NOSPACE")) return unhealthy("ALARM NOSPACE");
    if (limits.isRaised(AlarmType.CORRUPT) && !excluded.includes("CORRUPT"))
      return unhealthy("ALARM CORRUPT");
    if (!isSerializable && leader === 0) return unhealthy("RAFT NO LEADER");
    if (!isSerializable && waitsToVote) return unhealthy(WAITS_TO_VOTE);
    const unreadyReason = this.#unreadyReason;
    if (!isSerializable && unreadyReason !== null) return unhealthy(unreadyReason);
    // Not the member's own alarm CORRUPT: the read fails with an error that says more.
    const fault = await this.#read(isSerializable);
    if (fault !== null) return unhealthy(`QGET ERROR:${fault}`);
    return { status: 200, contentType: JSON_TYPE, body: '{"health":"true"}' };
  }

  /** A member that is replacing its state refuses reads, but a restart would only make it begin again. */
  async #isAlive(): Promise<string | null> {
    return faultOf(() => storeStatusOf(this.#replica));
  }

  #lacksVote(): string | null {
    if (this.#replica.isLearner) return "not supported for learner";
    return this.#replica.status().waitsToVote ? WAITS_TO_VOTE : this.#unreadyReason;
  }

  /** A rollout must stop at the first member that takes no writes, while the others still do. */
  get #unreadyReason(): string | null {
    return this.#replica.unreadyReason ?? this.#replica.upgradeObstacle;
  }

  #corruption(): string | null {
    const isCorrupt =
      activeAlarms(this.#replica.status()).includes(AlarmType.CORRUPT) ||
      limitsOf(this.#replica).isRaised(AlarmType.CORRUPT);
    return isCorrupt ? "alarm activated: CORRUPT" : null;
  }

  async #read(isLocal: boolean): Promise<string | null> {
    const signal = AbortSignal.timeout(this.#timeoutMs);
    return faultOf(() => this.#replica.read({ kind: "status" }, { signal, local: isLocal }));
  }
}

async function faultOf(work: () => Promise<unknown>): Promise<string | null> {
  try {
    await work();
    return null;
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}

async function run(checks: readonly [string, Check][], isVerbose: boolean): Promise<Reply> {
  const results = await Promise.all(
    checks.map(async ([name, check]) => {
      const fault = await check();
      return {
        isGood: fault === null,
        line: fault === null ? `[+]${name} ok\n` : `[-]${name} failed: ${fault}\n`,
      };
    }),
  );
  const lines = results.map(({ line }) => line).join("");
  if (!results.every(({ isGood }) => isGood)) return { status: 503, contentType: TEXT_TYPE, body: lines };
  return { status: 200, contentType: TEXT_TYPE, body: `${isVerbose ? lines : ""}ok\n` };
}

export function unhealthy(reason: string): Reply {
  return { status: 503, contentType: JSON_TYPE, body: JSON.stringify({ health: "false", reason }) };
}
