// Containers without an engine. Each has an address on a bridge in this test's own network, a host name, an /etc/hosts
// that the test writes, a read-only root and no privileges. A memory limit is shown to it, but not enforced.

import { chmodSync, chownSync, mkdirSync, readFileSync, renameSync, statSync, writeFileSync } from "node:fs";
import { networkInterfaces } from "node:os";
import { join } from "node:path";
import { type Running, start } from "../../support/process.js";
import { scratchFolder } from "../../support/scratch-folder.js";
import { until } from "../../support/until.js";
import type { Image } from "./image.js";
import { outputOf, tool } from "./release.js";

/** Reserved for documentation, and here without a route to anywhere else. */
const SUBNET = "192.0.2";
/** Where containers reach the test itself. */
export const BRIDGE_ADDRESS = `${SUBNET}.1`;

export interface Mount {
  readonly source: string;
  readonly target: string;
  readonly isReadOnly?: boolean;
}

export interface ContainerSpec {
  readonly image: Image;
  readonly hostname: string;
  /** From `Network.newAddress`. */
  readonly address: string;
  /** These replace the image's command. */
  readonly args?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  readonly user?: string;
  readonly mounts?: readonly Mount[];
  readonly memoryLimit?: number;
}

/** An empty folder with the owner and mode that the image has at `path`, as Docker prepares a volume. */
export function newVolume(image: Image, path: string): string {
  const folder = scratchFolder();
  const { uid, gid, mode } = statSync(join(image.root, path));
  chownSync(folder, uid, gid);
  chmodSync(folder, mode);
  return folder;
}

const ip = (commands: string, ...options: string[]) =>
  outputOf("ip", [...options, "-batch", "-"], { input: commands });

export class Network {
  readonly etc = scratchFolder();
  #last = 1;

  static async create(): Promise<Network> {
    if (Object.keys(networkInterfaces()).some((name) => name !== "lo"))
      throw new Error(
        "this would change the machine's network: use `npm run test:release`, which isolates it",
      );
    await ip(
      `link add bridge0 type bridge\naddress add ${BRIDGE_ADDRESS}/24 dev bridge0\nlink set bridge0 up\n`,
    );
    const network = new Network();
    chmodSync(network.etc, 0o755);
    writeFileSync(join(network.etc, "nsswitch.conf"), "hosts: files\n");
    writeFileSync(join(network.etc, "host.conf"), "multi on\n");
    network.setNames([]);
    return network;
  }

  /** None is ever used again. It is also the name of its network namespace. */
  async newAddress(): Promise<string> {
    this.#last += 1;
    const address = `${SUBNET}.${this.#last}`;
    const link = `veth${this.#last}`;
    await ip(
      `netns add ${address}\nlink add ${link} up master bridge0 type veth peer name eth0 netns ${address}\n`,
    );
    const inside = `address add ${address}/24 dev eth0\nlink set eth0 up\nlink set lo up\n`;
    await ip(`${inside}route add default via ${SUBNET}.1\n`, "-netns", address);
    return address;
  }

  /** Running containers see the change. */
  setNames(names: readonly (readonly [address: string, name: string])[]): void {
    const lines = [["127.0.0.1", "localhost"], ...names].map((entry) => `${entry.join(" ")}\n`);
    writeFileSync(join(this.etc, "hosts.new"), lines.join(""));
    renameSync(join(this.etc, "hosts.new"), join(this.etc, "hosts"));
  }
}

export class Container {
  readonly spec: ContainerSpec;
  readonly running: Running;
  readonly #enter: readonly string[];

  constructor(network: Network, spec: ContainerSpec) {
    const { image, hostname, address, mounts = [], args = image.command, user = image.user } = spec;
    const unnamed = image.volumes
      .filter((target) => !mounts.some((mount) => mount.target === target))
      .map((target): Mount => ({ source: newVolume(image, target), target }));
    const env = { ...image.env, HOSTNAME: hostname, ...spec.env };
    const [uid, gid] = user.split(":");
    const etc = mounts.filter(({ target }) => target.startsWith("/etc/"));
    for (const { target } of etc)
      mkdirSync(join(network.etc, target.slice("/etc/".length)), { recursive: true });
    this.spec = spec;
    this.#enter = [
      ...[`--net=/run/netns/${address}`, tool("bwrap"), "--cap-add", "ALL"],
      ...["--unshare-pid", "--as-pid-1", "--unshare-cgroup", "--unshare-uts", "--hostname", hostname],
      ...["--ro-bind", image.root, "/", "--ro-bind", "/usr", "/usr", "--ro-bind", network.etc, "/etc"],
      ...["--proc", "/proc", "--dev", "/dev", "--ro-bind", controlGroups(spec.memoryLimit), "/sys"],
      ...[...unnamed, ...mounts].flatMap((m) => [m.isReadOnly ? "--ro-bind" : "--bind", m.source, m.target]),
      ...["--chdir", "/", "--clearenv", ...Object.entries(env).flatMap((entry) => ["--setenv", ...entry])],
      ...["/usr/bin/setpriv", `--reuid=${uid}`, `--regid=${gid}`, "--clear-groups", "--inh-caps=-all"],
      ...["--bounding-set=-all", "--no-new-privs"],
    ];
    this.running = start("nsenter", [...this.#enter, ...image.entrypoint, ...args]);
  }

  /** Runs another command with the same network, files and variables. */
  exec(...command: string[]): Running {
    return start("nsenter", [...this.#enter, ...command]);
  }

  /** The id of its first process, as this test sees it. Null before it starts and after it ends. */
  get pid(): number | null {
    const { pid, isRunning } = this.running;
    return (
      (isRunning && Number.parseInt(readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8"), 10)) || null
    );
  }

  /** Returns the exit status. A first process ignores SIGTERM until it has a handler, so the signal is repeated. */
  async stop(signal: NodeJS.Signals = "SIGTERM"): Promise<number | string> {
    const hasEnded = (): boolean => {
      const { pid } = this;
      try {
        if (pid !== null) process.kill(pid, signal);
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error;
      }
      return !this.running.isRunning;
    };
    await until(hasEnded, () => this.running.output, { everyMs: 200 });
    return this.running.ended;
  }
}

/** A folder in place of /sys, with the limit where both versions of control groups have it. */
function controlGroups(limit: number | undefined): string {
  const folder = scratchFolder();
  chmodSync(folder, 0o755);
  mkdirSync(join(folder, "fs/cgroup/memory"), { recursive: true });
  const names = [
    "memory.max",
    "memory.high",
    "memory/memory.limit_in_bytes",
    "memory/memory.soft_limit_in_bytes",
  ];
  for (const name of limit === undefined ? [] : names)
    writeFileSync(join(folder, "fs/cgroup", name), `${limit}\n`);
  return folder;
}
