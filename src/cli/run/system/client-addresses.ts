// `--keep-client-address` (M17). A connection to the command is bound to its client's address. The kernel would send
// the command's replies to that client, so a routing rule keeps those from the command's loopback port on this machine.
import { execFile } from "node:child_process";
import { createHash } from "node:crypto";
import { closeSync, readFileSync } from "node:fs";
import { isIP, Socket } from "node:net";
import { networkInterfaces } from "node:os";
import { promisify } from "node:util";
import type { HostPort } from "../../../base/host-port.js";
import { messageOf } from "../../../base/thrown.js";
import type { Forward } from "../../../volume/forward/forwarder.js";
import type { ClientAddresses } from "../../../volume/forward/socket-control.js";
import { addressesOf, SOCKET_OPTIONS } from "../../../volume/forward/target.js";
import type { CallC } from "../../daemon/c-library.js";
import { O_CLOEXEC } from "../../daemon/c-library.js";
import { CommandFailed } from "../../failures.js";
import { AddressFamily, allowPortReuse, setOption, socketAddressOf } from "./sockets.js";

const SOCK_STREAM = 1;
/** The level and the name of the option that allows any address, by the version of IP. */
const TRANSPARENT = { 4: [0, 19], 6: [41, 75] } as const;
/** Tables with low numbers are the operator's. */
const FIRST_TABLE = 2 ** 30;
/** As a number, because `ip` finds names in /etc/protocols, which a small system lacks. */
const TCP = 6;
/** Before the rules of a VPN, for example. With a fixed one, the kernel refuses to add a rule twice. */
const PREFERENCE = 1;
const IP_TIMEOUT_MS = 10_000;

type Version = 4 | 6;

export class RoutedClientAddresses implements ClientAddresses {
  readonly #call: CallC;
  readonly #warn: (text: string) => void;
  readonly #targets: readonly HostPort[];
  /** No other supervisor on this machine has the same, and the next run finds what a killed one has left. */
  readonly #table: string;
  #repairing: Promise<void> | null = null;
  #isClosed = false;

  constructor(call: CallC, forwards: readonly Forward[], warn: (text: string) => void) {
    const hasIpv6 = networkInterfaces().lo?.some(({ family }) => family === "IPv6") === true;
    const hash = createHash("sha256").update(JSON.stringify(forwards[0]!.listen)).digest();
    this.#call = call;
    this.#warn = warn;
    this.#targets = forwards
      .flatMap(({ target }) => addressesOf(target))
      .filter(({ host }) => hasIpv6 || isIP(host) === 4);
    this.#table = String(FIRST_TABLE + hash.readUIntBE(0, 3));
  }

  /** Call it once the forwarded ports are open, which proves that the table is free. Rejects with `CommandFailed`. */
  async open(): Promise<void> {
    try {
      for (const version of this.#versions)
        this.socketAt({ host: version === 4 ? "127.0.0.1" : "::1", port: 0 }).destroy();
      for (const version of this.#versions) await this.#removeRules(version);
      await this.#addRoutes();
    } catch (error) {
      throw new CommandFailed(
        `--keep-client-address cannot set up its routes (${messageOf(error)}): install the package iproute2, and give a container --cap-add NET_ADMIN`,
      );
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#repairing;
    try {
      for (const version of this.#versions) {
        await this.#removeRules(version);
        await ip(version, `route flush table ${this.#table}`);
      }
    } catch (error) {
      this.#warn(`the routing table ${this.#table} cannot be removed: ${messageOf(error)}`);
    }
  }

  socketAt(source: HostPort): Socket {
    const call = this.#call;
    const version = isIP(source.host) as Version;
    const descriptor = call("socket", AddressFamily[version], SOCK_STREAM | O_CLOEXEC, 0);
    try {
      const [level, name] = TRANSPARENT[version];
      const address = socketAddressOf(call, source);
      setOption(call, descriptor, level, name, 1);
      allowPortReuse(call, descriptor);
      call("bind", descriptor, address, address.length);
    } catch (error) {
      closeSync(descriptor);
      throw error;
    }
    return new Socket({ ...SOCKET_OPTIONS, fd: descriptor });
  }

  /** systemd-networkd, for one, deletes the rules that it does not know when it restarts. */
  async repairRoutes(): Promise<void> {
    if (this.#isClosed) return;
    this.#repairing ??= this.#addRoutes()
      .catch((error: unknown) =>
        this.#warn(`--keep-client-address cannot restore its routes: ${messageOf(error)}`),
      )
      .finally(() => {
        this.#repairing = null;
      });
    await this.#repairing;
  }

  listenDrops(): number | null {
    try {
      // One line has the names of the counters, and the next their values.
      const [names = [], values = []] = readFileSync("/proc/net/netstat", "latin1")
        .split("\n")
        .filter((line) => line.startsWith("TcpExt:"))
        .map((line) => line.split(" "));
      const value = values[names.indexOf("ListenDrops")];
      return value === undefined ? null : Number(value);
    } catch {
      // The process may have no descriptor left.
      return null;
    }
  }

  get #versions(): Set<Version> {
    return new Set(this.#targets.map(({ host }) => isIP(host) as Version));
  }

  async #addRoutes(): Promise<void> {
    const table = `table ${this.#table}`;
    for (const version of this.#versions) {
      const targets = this.#targets.filter(({ host }) => isIP(host) === version);
      const rules = new Set(
        targets.map(({ host, port }) => `from ${host} iif lo ipproto ${TCP} sport ${port} ${table}`),
      );
      await ip(version, `route replace local default dev lo ${table}`);
      for (const rule of rules) await ip(version, `rule add pref ${PREFERENCE} ${rule}`, "File exists");
    }
  }

  /** One by one, because `flush` in an old `ip` ignores the table, and removes all rules of the machine. */
  async #removeRules(version: Version): Promise<void> {
    while (await ip(version, `rule delete pref ${PREFERENCE} table ${this.#table}`, "No such file"));
  }
}

/** Resolves with false if it fails with the harmless error of the kernel. */
async function ip(version: Version, words: string, harmless?: string): Promise<boolean> {
  const options = { cwd: "/", env: { PATH: process.env.PATH }, timeout: IP_TIMEOUT_MS };
  try {
    await promisify(execFile)("ip", [`-${version}`, ...words.split(" ")], options);
    return true;
  } catch (error) {
    if (harmless !== undefined && (error as { readonly stderr?: string }).stderr?.includes(harmless))
      return false;
    throw error;
  }
}
