// One Patroni process, with the PostgreSQL server that it manages.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { freePorts } from "../../support/free-port.js";
import { allGone, type Running, run, start } from "../../support/process.js";
import { get } from "../../support/real-cluster.js";
import type { Site } from "./site.js";

/** How long the primary's lease lasts, in seconds. Patroni allows no less. */
export const TTL = 20;
/** As whom the nodes log in to the store, and the only keys that they may use. */
export const USER = "patroni";
export const PREFIX = "/service/";

function configuration(site: Site, name: string, port: number, endpoint: string, isProxy: boolean): object {
  const at = (offset: number) => ({
    listen: `127.0.0.1:${port + offset}`,
    connect_address: `127.0.0.1:${port + offset}`,
  });
  const { password } = site;
  return {
    scope: "test",
    name,
    etcd3: { host: endpoint, username: USER, password, use_proxies: isProxy },
    restapi: at(1),
    watchdog: { mode: "off" },
    bootstrap: {
      dcs: { ttl: TTL, loop_wait: 2, retry_timeout: 9, postgresql: { use_pg_rewind: true } },
      initdb: ["data-checksums", "no-sync", { locale: "C" }],
    },
    postgresql: {
      ...at(0),
      bin_dir: site.postgres,
      data_dir: join(site.folder, name),
      pgpass: join(site.folder, `${name}.pgpass`),
      pg_hba: ["host all all 127.0.0.1/32 md5", "host replication all 127.0.0.1/32 md5"],
      authentication: {
        superuser: { username: "postgres", password },
        replication: { username: "replicator", password },
      },
      parameters: { unix_socket_directories: "", shared_buffers: "16MB", fsync: "off" },
      basebackup: [{ checkpoint: "fast" }, "no-sync"],
    },
  };
}

export class DatabaseNode {
  readonly name: string;
  readonly #site: Site;
  readonly #port: number;
  readonly #file: string;
  #patroni: Running | null = null;

  private constructor(site: Site, name: string, port: number) {
    this.name = name;
    this.#site = site;
    this.#port = port;
    this.#file = join(site.folder, `${name}.yml`);
  }

  /** The node is told of one member only, and discovers the others, unless the endpoint is a proxy. */
  static async create(site: Site, name: string, endpoint: string, isProxy = false): Promise<DatabaseNode> {
    const node = new DatabaseNode(site, name, await freePorts([0, 1]));
    writeFileSync(node.#file, JSON.stringify(configuration(site, name, node.#port, endpoint, isProxy)));
    return node;
  }

  launch(): void {
    this.#patroni = start(this.#site.python, ["-m", "patroni", this.#file], this.#site.startOptions);
    // PostgreSQL outlives Patroni. It must end before its folder is removed.
    process.prependListener("exit", this.#stopPostgres);
  }

  /** Since the latest launch. */
  get log(): readonly string[] {
    return this.#patroni?.lines ?? [];
  }

  /** The endpoint that Patroni has last switched to, if any. */
  get selectedEndpoint(): string | undefined {
    return this.log.flatMap((line) => /Selected new etcd server http:\/\/(\S+)/.exec(line)?.[1] ?? []).at(-1);
  }

  async isPrimary(): Promise<boolean> {
    return (await get(`http://127.0.0.1:${this.#port + 1}/primary`)) !== null;
  }

  /** Returns the output of psql, which is the error if the statement fails. */
  async sql(statement: string): Promise<string> {
    const server = ["--host=127.0.0.1", `--port=${this.#port}`, "--username=postgres"];
    const args = [...server, "--no-psqlrc", "--no-align", "--tuples-only", `--command=${statement}`];
    const { stdout, stderr } = await run(join(this.#site.postgres, "psql"), args, this.#site.startOptions);
    return (stdout + stderr).trim();
  }

  async patronictl(...args: string[]): Promise<string> {
    const program = ["-c", "from patroni.ctl import ctl; ctl()", "--config-file", this.#file];
    const { status, stdout, stderr } = await run(
      this.#site.python,
      [...program, ...args],
      this.#site.startOptions,
    );
    assert.equal(status, 0, stdout + stderr);
    return stdout;
  }

  /** Ends Patroni and PostgreSQL at once, as a failure of their machine would. */
  async crash(): Promise<void> {
    // Not `stop`, which would wait until PostgreSQL has closed the output that it shares with Patroni.
    this.#patroni?.process.kill("SIGKILL");
    this.#stopPostgres();
    process.off("exit", this.#stopPostgres);
    await allGone(join(this.#site.folder, this.name));
  }

  /** pg_ctl fails if no server runs, which is just as good. */
  readonly #stopPostgres = (): void => {
    const args = ["stop", "--mode=immediate", "--no-wait", `--pgdata=${join(this.#site.folder, this.name)}`];
    const { cwd, user } = this.#site.startOptions;
    spawnSync(join(this.#site.postgres, "pg_ctl"), args, { cwd, ...user });
  };
}
