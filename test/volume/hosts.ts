// Three supervisors, each with a network and a host name of its own, on a switch that only this process is also on.
// The namespaces and their links vanish with the processes that hold them. It needs root, FUSE and iproute2.
import { execFileSync } from "node:child_process";
import { chmodSync, mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { PROGRAM } from "../support/checkout.js";
import { freePorts } from "../support/free-port.js";
import { type Running, start } from "../support/process.js";
import { scratchFolder } from "../support/scratch-folder.js";
import { SQL_ENV } from "../support/sql-server.js";
import { until } from "../support/until.js";
import { synod } from "./lone.js";

export const HOSTS = [1, 2, 3] as const;
/** Stands for this process where a host is asked for. */
export const CLIENT = 4;
/** Each host has these ports to itself. */
export const Port = { peer: 2380, relay: 2381, admin: 9100, forwarded: 8080, command: 3000 } as const;
const NAMESPACES = ["--net", "--mount", "--uts"];
const ENV = { SYNOD_PEER_SECRET: "s".repeat(32), SYNOD_ADMIN_TOKEN: "a".repeat(32) };

export interface Deployment {
  readonly flags?: readonly string[];
  /** A script for bash, which runs in the volume. */
  readonly script: string;
  /** It runs the script in place of bash. */
  readonly shell?: string;
}

export class Hosts {
  readonly folder = scratchFolder();
  /** Every host has the same path, in a folder that only its own mount namespace has. */
  readonly volume = join(this.folder, "local/volume");
  readonly #supervisors = new Map<number, Running>();
  readonly #logs: Running[] = [];
  /** The first is that of the switch. */
  readonly #holders: Running[] = [];
  #network = 0;
  deployment: Deployment;
  /** The release of Synod that `start` runs. */
  program = PROGRAM;

  constructor(deployment: Deployment) {
    this.deployment = deployment;
    chmodSync(this.folder, 0o755);
    mkdirSync(dirname(this.volume));
  }

  /** Each network has eight addresses of 198.18.0.0/15, which is reserved for tests. */
  address(host: number): string {
    const number = this.#network * 8 + host;
    return [198, 18 + (number >> 16), (number >> 8) & 255, number & 255].join(".");
  }

  async connect(): Promise<void> {
    // No other test has these numbers meanwhile.
    this.#network = await freePorts([0, 16_384]);
    for (let i = 0; i <= HOSTS.length; i += 1) {
      // It ends with its input, and so with this process.
      this.#holders.push(
        start(
          "unshare",
          [...NAMESPACES, "sh", "-c", `echo machine${i} >/proc/sys/kernel/hostname; echo ready; exec cat`],
          { input: "" },
        ),
      );
      await this.#holders[i]!.line("ready");
    }
    const own = `synod${this.#network}`;
    this.ip(0, "link add switch up type bridge");
    for (const host of [...HOSTS, CLIENT]) {
      const [name, pid] = host === CLIENT ? [own, process.pid] : ["eth0", this.#holders[host]!.pid];
      this.ip(0, `link add port${host} up master switch type veth peer name ${name} netns ${pid}`);
      this.ip(host, `address add ${this.address(host)}/29 dev ${name}`, `link set ${name} up`);
    }
    const names = join(this.folder, "hosts");
    writeFileSync(
      names,
      ["127.0.0.1 localhost\n", ...HOSTS.map((host) => `${this.address(host)} machine${host}\n`)].join(""),
    );
    for (const host of HOSTS) {
      this.ip(host, "link set lo up");
      execFileSync("nsenter", this.on(host, "mount", "--bind", names, "/etc/hosts"));
      execFileSync(
        "nsenter",
        this.on(host, "mount", "-t", "tmpfs", "-o", "mode=755", "local", dirname(this.volume)),
      );
    }
  }

  /** Gives this process the address of a further host, which is 5 or 6. */
  addClientAddress(host: number): void {
    this.ip(CLIENT, `address add ${this.address(host)}/29 dev synod${this.#network}`);
  }

  /** Host 0 is the switch. */
  ip(host: number, ...commands: string[]): void {
    const pid = this.#holders[host]?.pid ?? process.pid;
    execFileSync("nsenter", ["--net", "--target", String(pid), "ip", "-batch", "-"], {
      input: commands.join("\n"),
    });
  }

  /** The arguments of `nsenter` that run a program on a host. */
  on(host: number, ...words: string[]): string[] {
    return [...NAMESPACES, "--target", String(this.#holders[host]!.pid), ...words];
  }

  dataDir(host: number): string {
    return join(this.folder, `data-${host}`);
  }

  get command(): string[] {
    const { script, shell = "bash" } = this.deployment;
    return [shell, "-euc", `cd "$0"; ${script}`, this.volume];
  }

  start(host: number, moreFlags: readonly string[] = []): Running {
    const flags = [
      ...["--volume", this.volume],
      ...["--discover", HOSTS.map((each) => this.address(each)).join(), "--cluster-size", "3"],
      ...["--forward", `0.0.0.0:${Port.forwarded}=127.0.0.1:${Port.command}`],
      ...["--relay-port", String(Port.relay)],
      ...["--listen-admin-urls", `http://0.0.0.0:${Port.admin}`],
      ...(this.deployment.flags ?? []),
      ...moreFlags,
    ];
    return this.#launch(host, ["run"], [...flags, "--", ...this.command], {});
  }

  /** Like `start`, but these variables are all its settings, apart from its name, data directory and secrets. */
  startWith(host: number, variables: NodeJS.ProcessEnv, command: readonly string[]): Running {
    return this.#launch(host, ["run"], ["--", ...command], variables);
  }

  /** Starts a replica of a database in place of a supervisor. It serves clients on the forwarded port. */
  startDatabase(host: number): Running {
    const flags = [
      ...["--discover", HOSTS.map((each) => this.address(each)).join(), "--cluster-size", "3"],
      ...["--listen-client-urls", `http://0.0.0.0:${Port.forwarded}`],
      ...["--listen-metrics-urls", `http://0.0.0.0:${Port.admin}`],
    ];
    return this.#launch(host, ["sql", "serve"], flags, SQL_ENV);
  }

  #launch(
    host: number,
    command: readonly string[],
    words: readonly string[],
    variables: NodeJS.ProcessEnv,
  ): Running {
    const args = [...command, "--name", `h${host}`, "--data-dir", this.dataDir(host), ...words];
    const running = start("nsenter", this.on(host, process.execPath, this.program, ...args), {
      env: { ...variables, ...ENV, HOST: String(host) },
    });
    this.#supervisors.set(host, running);
    this.#logs.push(running);
    return running;
  }

  supervisor(host: number): Running {
    return this.#supervisors.get(host)!;
  }

  /** Cuts a host off from the other two, but not from clients. Returns the function that ends this. */
  isolate(host: number): () => void {
    const routes = (verb: string): string[] =>
      HOSTS.filter((other) => other !== host).map(
        (other) => `route ${verb} blackhole ${this.address(other)}`,
      );
    this.ip(host, ...routes("add"));
    return () => this.ip(host, ...routes("delete"));
  }

  /** Limits a host's link in both directions, to a rate such as "10mbit". */
  limitRate(host: number, rate: string): void {
    const limit = (device: string): string[] =>
      `tc qdisc replace dev ${device} root tbf rate ${rate} burst 32kb latency 100ms`.split(" ");
    execFileSync("nsenter", this.on(host, ...limit("eth0")));
    execFileSync("nsenter", this.on(0, ...limit(`port${host}`)));
  }

  admin(host: number, ...words: string[]): ReturnType<typeof synod> {
    return synod(["admin", `http://${this.address(host)}:${Port.admin}`, ...words], { env: ENV });
  }

  /** The text of an admin route, or null unless it succeeds. */
  async get(host: number, path: string): Promise<string | null> {
    const headers = { authorization: `Bearer ${ENV.SYNOD_ADMIN_TOKEN}` };
    return fetch(`http://${this.address(host)}:${Port.admin}${path}`, {
      headers,
      signal: AbortSignal.timeout(3000),
    })
      .then((response) => (response.ok ? response.text() : null))
      .catch(() => null);
  }

  until<T>(probe: () => T | Promise<T>): ReturnType<typeof until<T>> {
    return until(probe, () => this.logs, { timeoutMs: 120_000, everyMs: 200 });
  }

  /** Waits until the command runs on one of these hosts, and returns that. */
  owner(among: readonly number[] = HOSTS): Promise<number> {
    return this.until(async () => {
      for (const host of among)
        if ((await this.get(host, "/metrics"))?.includes("\nsynod_volume_command_running 1")) return host;
      return null;
    });
  }

  /** It is repeated, because it is refused while that supervisor is still catching up. */
  async switchOver(host: number): Promise<void> {
    await this.until(async () => (await this.admin(host, "switchover", `h${host}`)).status === 0);
  }

  /** Waits until all three are ready, and any one may fail. */
  async untilSound(): Promise<void> {
    for (const host of HOSTS)
      await this.until(
        async () =>
          (await this.get(host, "/readyz")) !== null &&
          JSON.parse((await this.get(host, "/status")) ?? "{}").toleratedFailures === 1,
      );
  }

  get logs(): string {
    return this.#logs.map(({ lines }) => lines.slice(-40).join("\n")).join("\n\n");
  }

  async close(): Promise<void> {
    await Promise.all([...this.#logs, ...this.#holders].map((running) => running.stop()));
  }
}

export async function withHosts(deployment: Deployment, use: (hosts: Hosts) => Promise<void>): Promise<void> {
  const hosts = new Hosts(deployment);
  try {
    await hosts.connect();
    await use(hosts);
  } finally {
    await hosts.close();
  }
}

/** Starts all three, and resolves with the owner, followed by the standbys. */
export async function ownerAndStandby(hosts: Hosts): Promise<[number, number, number]> {
  for (const host of HOSTS) hosts.start(host);
  await hosts.untilSound();
  const owner = await hosts.owner();
  return [owner, ...HOSTS.filter((host) => host !== owner)] as [number, number, number];
}

/** A script for a `Deployment`, which runs this source with Node.js. */
export function nodeScript(source: string): string {
  const file = join(scratchFolder(), "server.cjs");
  writeFileSync(file, source);
  return `exec ${JSON.stringify(process.execPath)} ${file}`;
}
