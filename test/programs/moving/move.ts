// A real etcd, an empty Synod cluster, and a proxy through which a program reaches first one and then the other.
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { join } from "node:path";
import { currentRelease, restoreEtcd } from "../../etcd/releases.js";
import { callGateway } from "../../support/gateway-calls.js";
import { etcdProgram } from "../../support/go-programs.js";
import { type Running, startSynod } from "../../support/process.js";
import type { RealCluster } from "../../support/real-cluster.js";
import type { Trial } from "../trial.js";

export class Move {
  readonly etcd: RealCluster;
  readonly synod: RealCluster;
  /** Of the proxy. */
  endpoint = "";
  readonly #trial: Trial;
  readonly #clients = new Set<Socket>();
  /** Null while new connections must wait. */
  #target: RealCluster | null;

  private constructor(trial: Trial, etcd: RealCluster, synod: RealCluster) {
    this.#trial = trial;
    this.etcd = etcd;
    this.synod = synod;
    this.#target = etcd;
  }

  static async start(trial: Trial): Promise<Move> {
    const count = trial.isQuick ? 1 : 3;
    const etcd = await trial.startCluster(
      { command: [etcdProgram("etcd")], flags: ["--bcrypt-cost=4"] },
      count,
    );
    const synod = await trial.startCluster({ flags: ["--watch-progress-notify-interval=5s"] }, count);
    const move = new Move(trial, etcd, synod);
    const proxy = createServer({ noDelay: true }, (client) => move.#accept(client)).listen(0, "127.0.0.1");
    await once(proxy, "listening");
    move.endpoint = `127.0.0.1:${(proxy.address() as AddressInfo).port}`;
    trial.atEnd(() => {
      proxy.close();
      move.hold();
    });
    return move;
  }

  /** Runs `synod migrate`. */
  migrate(...flags: string[]): Running {
    const ends = [`--from=${this.etcd.endpoints}`, `--endpoints=${this.synod.endpoints}`];
    const running = startSynod(["migrate", ...ends, "--dial-timeout=20s", ...flags]);
    this.#trial.atEnd(() => running.stop());
    return running;
  }

  /** After `hold`: stops both clusters, and returns a new one of etcd with Synod's data. */
  async back(): Promise<RealCluster> {
    const { synod } = this;
    const backup = join(synod.folder, "last.snap");
    const file = join(synod.folder, "etcd.db");
    await this.etcd.close();
    // After a linearizable read, this member has every write.
    await callGateway(synod.endpoint(0), "kv/range", { key: btoa("any") });
    await startSynod([
      "snapshot",
      "save",
      backup,
      `--endpoints=${synod.endpoint(0)}`,
      "--dial-timeout=20s",
    ]).succeeded();
    await Promise.all(synod.members.map((_, i) => synod.signal(i, "SIGTERM")));
    await startSynod(["snapshot", "extract", backup, file]).succeeded();
    const etcd = await restoreEtcd(currentRelease(), [file], synod.members.length);
    this.#trial.atEnd(() => etcd.close());
    return etcd;
  }

  /** Closes all connections, and lets new ones wait. */
  hold(): void {
    this.#target = null;
    for (const client of this.#clients) client.destroy();
  }

  /** After `hold`. */
  routeTo(cluster: RealCluster): void {
    this.#target = cluster;
    for (const client of this.#clients) if (!client.destroyed) this.#forward(client);
  }

  #accept(client: Socket): void {
    this.#clients.add(client);
    // A connection that breaks is closed, which is all that its other end needs to know.
    client.on("error", () => {}).on("close", () => this.#clients.delete(client));
    this.#forward(client);
  }

  #forward(client: Socket): void {
    if (this.#target === null) return;
    const [host, port] = this.#target.endpoint(0).split(":");
    const server = connect({ host: host!, port: Number(port), noDelay: true });
    server.on("error", () => client.destroy());
    client.on("close", () => server.destroy());
    client.pipe(server).pipe(client);
  }
}
