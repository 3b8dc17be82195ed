// Three replicas of `synod sql serve`, on the ports of a project, with their tokens in one file.
import { join } from "node:path";
import { ADMIN_TOKEN, activityAt } from "./admin-port.js";
import { type Example, IDS } from "./example.js";
import { type Running, startSynod } from "./process.js";
import { SQL_ENV } from "./sql-server.js";

/** Further variables of a replica. */
type EnvOf = (id: number) => NodeJS.ProcessEnv;

export class SqlCluster {
  readonly #project: Example;
  readonly #running = new Map<number, Running>();
  readonly #envOf: EnvOf;
  /** In a project's files, these are the ports 7021 to 7023. */
  readonly urls: string[];

  private constructor(project: Example, envOf: EnvOf) {
    this.#envOf = envOf;
    this.#project = project;
    this.urls = IDS.map((id) => `http://127.0.0.1:${project.port + 20 + id}`);
  }

  static async start(project: Example, envOf: EnvOf = () => ({})): Promise<SqlCluster> {
    const cluster = new SqlCluster(project, envOf);
    cluster.setTokens(SQL_ENV.SYNOD_TOKEN);
    await Promise.all(IDS.map((id) => cluster.start(id)));
    return cluster;
  }

  /** Resolves when it is ready. */
  async start(id: number): Promise<void> {
    this.launch(id);
    await this.replica(id).line("ready");
  }

  launch(id: number): void {
    const { folder, port } = this.#project;
    const env = {
      SYNOD_ADMIN_TOKEN: ADMIN_TOKEN,
      SYNOD_TOKEN_FILE: join(folder, "tokens"),
      SYNOD_DATA_DIR: join(folder, `replica-${id}`),
      SYNOD_NAME: `r${id}`,
      SYNOD_DISCOVER: IDS.map((each) => `127.0.0.1:${port + each}`).join(),
      SYNOD_CLUSTER_SIZE: "3",
      SYNOD_PEER_SECRET: "0123456789abcdef",
      SYNOD_LISTEN_PEER_URLS: `https://127.0.0.1:${port + id}`,
      SYNOD_LISTEN_CLIENT_URLS: this.urls[id - 1],
      ...this.#envOf(id),
    };
    this.#running.set(id, startSynod(["sql", "serve"], { env }));
  }

  replica(id: number): Running {
    return this.#running.get(id)!;
  }

  setTokens(...lines: string[]): void {
    this.writeTokenFile(lines.map((line) => `${line}\n`).join(""));
  }

  writeTokenFile(text: string): void {
    this.#project.write("tokens", text);
  }

  /** Only while a transaction has the write lock, and all replicas run. */
  async lockHolder(): Promise<number> {
    return Number((await activityAt(this.urls[0]!)).writeLock!.replica.name.slice(1));
  }
}
