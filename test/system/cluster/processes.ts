// A cluster of real processes on this machine for tests and benchmarks: `synod serve`, killed and started as needed.
// The data is on a real disk in the system's temporary folder. Every process is ended by its id.

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PROGRAM } from "../../support/checkout.js";
import { freePorts } from "../../support/free-port.js";

const READY_WITHIN_MS = 30_000;
const START_TRIES = 3;
const CERT = "server.crt";
const KEY = "server.key";
/** The error of a member whose port is taken. */
const PORT_TAKEN = /EADDRINUSE/;

export interface ProcessesOptions {
  /** The parent of the cluster's folder. */
  readonly parent?: string;
  /** The program to run with a server's flags: `synod serve`, or another one that accepts the same. */
  readonly command?: readonly [string, ...string[]];
  /** In PEM format. If given, clients can also use TLS, at `secureEndpoint`. */
  readonly certificate?: { readonly cert: string; readonly key: string };
  /** How many more members can join later. They have ports, but are not started. */
  readonly spares?: number;
}

interface Member {
  readonly name: string;
  readonly clientPort: number;
  /** For clients with TLS; 0: none. */
  readonly securePort: number;
  readonly peerPort: number;
  /** The flags with which it finds the others. */
  cluster: readonly string[];
  process: ChildProcess | null;
  output: string;
}

const url = (port: number): string => `http://127.0.0.1:${port}`;

export class Processes {
  readonly members: readonly Member[];
  readonly #folder: string;
  readonly #command: readonly [string, ...string[]];

  private constructor(folder: string, command: readonly [string, ...string[]], members: readonly Member[]) {
    this.#folder = folder;
    this.#command = command;
    this.members = members;
  }

  /** Starts `count` replicas on free ports and waits until each of them serves. */
  static async start(count: number, options: ProcessesOptions = {}): Promise<Processes> {
    for (let left = START_TRIES; ; left -= 1) {
      try {
        return await Processes.#start(count, options);
      } catch (error) {
        // Ports cannot be reserved for a process that has yet to start, so another test may have taken one.
        if (left <= 1 || !(error instanceof Error && PORT_TAKEN.test(error.message))) throw error;
      }
    }
  }

  static async #start(count: number, options: ProcessesOptions): Promise<Processes> {
    const { parent = tmpdir(), command = [process.execPath, PROGRAM, "serve"], certificate } = options;
    const all = count + (options.spares ?? 0);
    const folder = await mkdtemp(join(parent, "synod-real-"));
    if (certificate !== undefined) {
      await writeFile(join(folder, CERT), certificate.cert);
      await writeFile(join(folder, KEY), certificate.key);
    }
    const first = await freePorts(Array.from({ length: 3 * all }, (_, i) => i));
    const members: Member[] = [];
    for (let i = 0; i < all; i += 1) {
      members.push({
        name: `r${i + 1}`,
        clientPort: first + 3 * i,
        peerPort: first + 3 * i + 1,
        securePort: certificate === undefined ? 0 : first + 3 * i + 2,
        cluster: [],
        process: null,
        output: "",
      });
    }
    const founders = members.slice(0, count);
    const cluster = founders.map(({ name, peerPort }) => `${name}=${url(peerPort)}`).join(",");
    for (const member of founders) member.cluster = ["--initial-cluster", cluster];
    const processes = new Processes(folder, command, members);
    try {
      for (let i = 0; i < count; i += 1) processes.launch(i);
      await processes.ready();
    } catch (error) {
      await processes.close();
      throw error;
    }
    return processes;
  }

  /** The data directory of replica `i`. */
  dataDir(i: number): string {
    return join(this.#folder, this.members[i]!.name);
  }

  endpoint(i: number): string {
    return `127.0.0.1:${this.members[i]!.clientPort}`;
  }

  secureEndpoint(i: number): string {
    return `127.0.0.1:${this.members[i]!.securePort}`;
  }

  peerUrl(i: number): string {
    return url(this.members[i]!.peerPort);
  }

  get endpoints(): string[] {
    return this.members.map((_, i) => this.endpoint(i));
  }

  /** Starts replica `i`, with another program than before if `command` is given. */
  launch(i: number, command: readonly [string, ...string[]] = this.#command): void {
    const member = this.members[i]!;
    const secure = member.securePort === 0 ? "" : `,https://${this.secureEndpoint(i)}`;
    const files = ["--cert-file", join(this.#folder, CERT), "--key-file", join(this.#folder, KEY)];
    const args = [
      ...["--name", member.name, "--data-dir", join(this.#folder, member.name)],
      ...["--listen-client-urls", url(member.clientPort) + secure],
      ...["--advertise-client-urls", url(member.clientPort)],
      ...(secure === "" ? [] : files),
      ...["--listen-peer-urls", url(member.peerPort), "--initial-advertise-peer-urls", url(member.peerPort)],
      ...member.cluster,
    ];
    const [program, ...first] = command;
    const child = spawn(program, [...first, ...args], { stdio: ["ignore", "pipe", "pipe"] });
    member.process = child;
    const keep = (chunk: Buffer): void => {
      member.output = (member.output + chunk.toString()).slice(-20_000);
    };
    child.stdout.on("data", keep);
    child.stderr.on("data", keep);
  }

  /** Waits until every running replica passes a linearizable health check. */
  async ready(): Promise<void> {
    const end = Date.now() + READY_WITHIN_MS;
    for (const [i, member] of this.members.entries()) {
      while (member.process !== null && !(await isHealthy(this.endpoint(i)))) {
        const ended = this.members.find((each) => each.process !== null && each.process.exitCode !== null);
        if (ended !== undefined || Date.now() > end) {
          const outputs = this.members.map(({ name, output }) => `${name}:\n${output}`).join("\n");
          throw new Error(`${(ended ?? member).name} does not serve:\n${outputs}`);
        }
        await sleep(20);
      }
    }
  }

  /** Sends a signal. If it ends the process, waits for the end. */
  async signal(i: number, signal: NodeJS.Signals): Promise<void> {
    const member = this.members[i]!;
    const child = member.process;
    if (child === null) throw new Error(`${member.name} is not running`);
    child.kill(signal);
    if (signal === "SIGSTOP" || signal === "SIGCONT") return;
    if (child.exitCode === null && child.signalCode === null) await once(child, "exit");
    member.process = null;
  }

  /** The index of the leader according to the replicas' metrics; -1 if none says that it leads. */
  async leader(): Promise<number> {
    for (const [i, member] of this.members.entries()) {
      if (member.process === null) continue;
      const metrics = await this.metrics(i);
      if (/^etcd_server_is_leader(\{[^}]*\})? 1$/m.test(metrics)) return i;
    }
    return -1;
  }

  async findLeader(): Promise<number> {
    const end = Date.now() + READY_WITHIN_MS;
    for (;;) {
      const leader = await this.leader();
      if (leader >= 0) return leader;
      if (Date.now() > end) throw new Error("no replica leads");
      await sleep(20);
    }
  }

  /** Empty if there is no answer. */
  async metrics(i: number): Promise<string> {
    return (await get(`http://${this.endpoint(i)}/metrics`)) ?? "";
  }

  /** Resident memory of a replica in bytes. */
  async memory(i: number): Promise<number> {
    const metrics = await this.metrics(i);
    const found = /^process_resident_memory_bytes(?:\{[^}]*\})? ([\d.e+]+)$/m.exec(metrics);
    return found === null ? Number.NaN : Number(found[1]);
  }

  /** Ends every process without waiting, for when there is no time left. */
  kill(): void {
    for (const member of this.members) member.process?.kill("SIGKILL");
  }

  async close(): Promise<void> {
    for (const [i, member] of this.members.entries()) {
      if (member.process !== null) await this.signal(i, "SIGKILL");
    }
    await rm(this.#folder, { recursive: true, force: true });
  }
}

export function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

export async function get(url: string): Promise<string | null> {
  try {
    const response = await fetch(url, { signal: AbortSignal.timeout(2000) });
    return response.ok ? await response.text() : null;
  } catch {
    return null; // Not listening yet, or paused: the caller asks again.
  }
}

async function isHealthy(endpoint: string): Promise<boolean> {
  return (await get(`http://${endpoint}/health`)) !== null;
}

/** Below the ports that the system assigns, so that no outgoing connection takes one while a replica is down. */
