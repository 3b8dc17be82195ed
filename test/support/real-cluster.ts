// A cluster of real processes on free loopback ports, with data in a temporary folder: `synod serve`, or any program
// that accepts the same flags, such as etcd or another release. Members are addressed by their index.
import assert from "node:assert/strict";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PROGRAM } from "./checkout.js";
import { freePorts } from "./free-port.js";
import { type Running, type StartOptions, start } from "./process.js";
import { until } from "./until.js";

const START_TRIES = 3;
const KEPT_OUTPUT = 20_000;
const POLL = { everyMs: 20 };

/** How a member is started. */
export interface Launch extends StartOptions {
  /** The program and its first arguments. The default is this checkout's `synod serve`. */
  readonly command?: readonly [string, ...string[]];
  /** These follow the name, the data directory, the URLs and `--initial-cluster`, and so can override them. */
  readonly flags?: readonly string[];
  /** With `--discover` and the first members' addresses, in place of `--initial-cluster`. */
  readonly discovers?: boolean;
}

export interface ClusterOptions extends Launch {
  /** The parent of the cluster's folder. */
  readonly parent?: string;
  /** In PEM format. If given, clients can also use TLS, at `secureEndpoint`. */
  readonly certificate?: { readonly cert: string; readonly key: string };
  /** How many more members can join later. They have ports, but are not among the first members. */
  readonly spares?: number;
  /** The index of the member that only votes. */
  readonly witness?: number;
}

interface Member {
  readonly name: string;
  launch: Launch;
  /** Null unless it was launched and not stopped since. It stays if the process ends by itself. */
  running: Running | null;
  /** The end of what all its processes have printed. */
  output: string;
}

export class RealCluster {
  readonly members: readonly Member[];
  /** Removed with the cluster. */
  readonly folder: string;
  readonly witness: number | null;
  readonly #port: number;
  readonly #founders: number;
  readonly #isSecure: boolean;

  private constructor(folder: string, port: number, count: number, options: ClusterOptions) {
    this.folder = folder;
    this.witness = options.witness ?? null;
    this.#port = port;
    this.#founders = count;
    this.#isSecure = options.certificate !== undefined;
    this.members = Array.from({ length: count + (options.spares ?? 0) }, (_, i) => {
      return { name: `replica-${i + 1}`, launch: options, running: null, output: "" };
    });
  }

  /** Chooses the ports and the folder, but launches nothing. */
  static async create(count: number, options: ClusterOptions = {}): Promise<RealCluster> {
    const { parent = tmpdir(), certificate, spares = 0 } = options;
    const folder = await mkdtemp(join(parent, "synod-real-"));
    if (certificate !== undefined) {
      await writeFile(join(folder, "cert"), certificate.cert);
      await writeFile(join(folder, "key"), certificate.key);
    }
    const port = await freePorts(Array.from({ length: 3 * (count + spares) }, (_, i) => i));
    return new RealCluster(folder, port, count, options);
  }

  /** Launches `count` members and waits until each of them serves. */
  static async start(count: number, options: ClusterOptions = {}): Promise<RealCluster> {
    for (let left = START_TRIES; ; left -= 1) {
      const cluster = await RealCluster.create(count, options);
      try {
        for (let i = 0; i < count; i += 1) cluster.launch(i);
        await cluster.ready();
        return cluster;
      } catch (error) {
        await cluster.close();
        // Ports cannot be reserved for a process that has yet to start, so another test may have taken one.
        if (left <= 1 || !/EADDRINUSE|address already in use/.test(String(error))) throw error;
      }
    }
  }

  dataDir(i: number): string {
    return join(this.folder, this.members[i]!.name);
  }

  endpoint(i: number): string {
    return `127.0.0.1:${this.#port + 3 * i}`;
  }

  peerUrl(i: number): string {
    return `http://127.0.0.1:${this.#port + 3 * i + 1}`;
  }

  secureEndpoint(i: number): string {
    return `127.0.0.1:${this.#port + 3 * i + 2}`;
  }

  get endpoints(): string[] {
    return this.members.map((_, i) => this.endpoint(i));
  }

  /** The value of `--initial-cluster` for these members; by default, for the first ones. */
  initialCluster(indexes: readonly number[] = [...this.members.keys()].slice(0, this.#founders)): string {
    return indexes.map((i) => `${this.members[i]!.name}=${this.peerUrl(i)}`).join(",");
  }

  /** The latest output of all members, for error messages. */
  get outputs(): string {
    return this.members.map(({ name, output }) => `${name}:\n${output}`).join("\n");
  }

  /** Starts member `i` without waiting for it. The `changes` also apply to its later launches. */
  launch(i: number, changes: Launch = {}): Running {
    const member = this.members[i]!;
    assert.ok(!member.running?.isRunning, `${member.name} is already running`);
    member.launch = { ...member.launch, ...changes };
    const { command = [process.execPath, PROGRAM, "serve"], flags = [], onLine, discovers } = member.launch;
    const client = `http://${this.endpoint(i)}`;
    const peer = this.peerUrl(i);
    const files = ["--cert-file", join(this.folder, "cert"), "--key-file", join(this.folder, "key")];
    const listen = this.#isSecure ? [`${client},https://${this.secureEndpoint(i)}`, ...files] : [client];
    const hosts = Array.from({ length: this.#founders }, (_, first) => this.peerUrl(first)).join(",");
    const members = discovers
      ? ["--discover", hosts, "--cluster-size", String(this.#founders)]
      : ["--initial-cluster", this.initialCluster()];
    const args = [
      ...["--name", member.name, "--data-dir", this.dataDir(i), ...members],
      ...["--listen-client-urls", ...listen, "--advertise-client-urls", client],
      ...["--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer],
      ...(this.witness === null ? [] : ["--witness", this.members[this.witness]!.name]),
    ];
    member.running = start(command[0], [...command.slice(1), ...args, ...flags], {
      ...member.launch,
      onLine: (line) => {
        member.output = `${member.output}${line}\n`.slice(-KEPT_OUTPUT);
        onLine?.(line);
      },
    });
    return member.running;
  }

  /** Waits until every launched member passes a linearizable health check. Rejects if one has ended by itself. */
  async ready(): Promise<void> {
    for (const [i, member] of this.members.entries()) {
      const serves = async (): Promise<boolean> => {
        if (member.running === null || (await this.#isHealthy(i))) return true;
        const failed = this.members.find(({ running }) => running?.isRunning === false);
        if (failed === undefined) return false;
        throw new Error(`${failed.name} has ended with ${await failed.running!.ended}:\n${this.outputs}`);
      };
      await until(serves, () => `${member.name} does not serve:\n${this.outputs}`, POLL);
    }
  }

  /** A witness has no health check, but says when it can vote. */
  async #isHealthy(i: number): Promise<boolean> {
    if (i === this.witness) return this.members[i]!.running!.output.includes("ready: ");
    return (await get(`http://${this.endpoint(i)}/health`)) !== null;
  }

  /** Pauses or resumes member `i`. With any other signal, waits for its end. */
  async signal(i: number, signal: NodeJS.Signals): Promise<void> {
    const member = this.members[i]!;
    const { running } = member;
    assert.ok(running !== null, `${member.name} is not running`);
    running.process.kill(signal);
    if (signal === "SIGSTOP" || signal === "SIGCONT") return;
    member.running = null;
    await running.ended;
  }

  /** Stops member `i` with SIGTERM if it runs, launches it, and waits until the cluster is ready. */
  async restart(i: number, changes?: Launch): Promise<void> {
    if (this.members[i]!.running !== null) await this.signal(i, "SIGTERM");
    this.launch(i, changes);
    await this.ready();
  }

  /** Waits until a member says that it leads, and returns its index. */
  leader(): Promise<number> {
    const find = async (): Promise<number | null> => {
      for (const [i, { running }] of this.members.entries()) {
        if (running !== null && (await this.metric(i, "etcd_server_is_leader")) === 1) return i;
      }
      return null;
    };
    return until(find, () => `no member leads:\n${this.outputs}`, POLL);
  }

  /** Empty if there is no answer. */
  async metrics(i: number): Promise<string> {
    return (await get(`http://${this.endpoint(i)}/metrics`)) ?? "";
  }

  async metric(i: number, name: string): Promise<number> {
    return metricOf(await this.metrics(i), name);
  }

  async close(): Promise<void> {
    await Promise.all(this.members.map(({ running }, i) => running && this.signal(i, "SIGKILL")));
    await rm(this.folder, { recursive: true, force: true });
  }
}

/** Returns the value of a metric, summed over its labels if it has any; NaN if it does not exist. */
export function metricOf(metrics: string, name: string): number {
  let sum = Number.NaN;
  for (const line of metrics.split("\n")) {
    const found = /^(\w+)(?:\{.*\})? (\S+)$/.exec(line);
    if (found?.[1] === name) sum = (Number.isNaN(sum) ? 0 : sum) + Number(found[2]);
  }
  return sum;
}

export async function get(url: string): Promise<string | null> {
  try {
    // In Node.js 20, a body never ends if the timeout comes while it is decompressed.
    const headers = { "accept-encoding": "identity" };
    const response = await fetch(url, { headers, signal: AbortSignal.timeout(2000) });
    return response.ok ? await response.text() : null;
  } catch {
    return null; // Not listening yet, or paused: the caller asks again.
  }
}
