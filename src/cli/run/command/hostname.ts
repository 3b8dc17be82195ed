// Gives the command a host name that is not its machine's (M11). The keeper moves into namespaces of its own, which the
// command inherits, and in which that name resolves to loopback.
import { chmodSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { hostname, tmpdir } from "node:os";
import { join } from "node:path";
import { codeOf, messageOf } from "../../../base/thrown.js";
import { type CallC, cString } from "../../daemon/c-library.js";
import type { Launch } from "./keeper-messages.js";

const HOSTS = "/etc/hosts";
/** Linux's values. */
const CLONE_FS = 0x200;
const CLONE_NEWNS = 0x2_0000;
const CLONE_NEWUTS = 0x400_0000;
const MountFlag = { bind: 0x1000n, recursive: 0x4000n, slave: 0x8_0000n };
const MNT_DETACH = 2;

/** A hosts file in which `name`, and its first label, stand for loopback and nothing else. */
export function hostsWith(hosts: string, name: string): string {
  const names = [...new Set([name, name.split(".")[0]!])].filter((each) => each !== "localhost");
  const isOther = (word: string): boolean => !names.some((each) => each.toLowerCase() === word.toLowerCase());
  const lines = hosts.split("\n").flatMap((line) => {
    const [address, ...aliases] = line.replace(/#.*/, "").trim().split(/\s+/);
    if (aliases.every(isOther)) return [line];
    return aliases.some(isOther) ? [[address, ...aliases.filter(isOther)].join(" ")] : [];
  });
  // It comes last, so that 127.0.0.1 still resolves to localhost.
  return names.length === 0 ? hosts : `${lines.join("\n")}\n127.0.0.1 ${names.join(" ")}\n`;
}

export class HostnameSpace {
  readonly #call: CallC;
  readonly #machine = hostname();
  #hasEntered = false;
  #hasOwnHosts = false;
  /** The descriptor of the machine's mount namespace, once this process has left that. */
  #machineMounts: number | null = null;

  constructor(call: CallC) {
    this.#call = call;
  }

  /** Call it before each start, always with the same name. Despite a `problem`, the command can run. */
  prepare(
    name: string | null,
    env: Launch["env"],
  ): { readonly env: Launch["env"]; readonly problem: string | null } {
    if (name === null || name === this.#machine) return { env, problem: null };
    try {
      this.#enter(name);
    } catch (error) {
      const problem = `the command has the host name ${this.#machine} here, and not ${name}, so it may miss files that are named after its host (${messageOf(error)}): run the supervisor as root`;
      return { env, problem };
    }
    // Shells and containers set this variable, but some servers take it for the address to listen at.
    const renamed = env.HOSTNAME === this.#machine ? { ...env, HOSTNAME: name } : env;
    try {
      this.#replaceHosts(name);
      return { env: renamed, problem: null };
    } catch (error) {
      const problem = `the command's host name ${name} may not resolve to this machine, because ${HOSTS} cannot be replaced for it: ${messageOf(error)}`;
      return { env: renamed, problem };
    }
  }

  /** Afterwards, an unmount is one for the whole machine again. */
  returnToMachine(): void {
    if (this.#machineMounts === null) return;
    // A thread that has started since shares its root directory with this one, which the kernel would refuse.
    this.#call("unshare", CLONE_FS);
    this.#call("setns", this.#machineMounts, CLONE_NEWNS);
  }

  /** Namespaces belong to a thread, and this is the one that starts the command. */
  #enter(name: string): void {
    if (this.#hasEntered) return;
    this.#call("unshare", CLONE_NEWUTS);
    const bytes = Buffer.from(name);
    this.#call("sethostname", bytes, BigInt(bytes.length));
    this.#hasEntered = true;
  }

  #replaceHosts(name: string): void {
    const call = this.#call;
    if (this.#hasOwnHosts) this.#uncoverHosts();
    else if (this.#machineMounts === null) {
      const machineMounts = openSync("/proc/self/ns/mnt", "r");
      call("unshare", CLONE_NEWNS);
      this.#machineMounts = machineMounts;
    }
    // The machine's later mounts arrive here, and none of these leaves.
    call("mount", 0n, cString("/"), 0n, MountFlag.recursive | MountFlag.slave, 0n);
    const folder = mkdtempSync(join(tmpdir(), "synod-hosts-"));
    try {
      const copy = join(folder, "hosts");
      writeFileSync(copy, hostsWith(readFileSync(HOSTS, "latin1"), name), "latin1");
      chmodSync(copy, 0o644);
      call("mount", cString(copy), cString(HOSTS), 0n, MountFlag.bind, 0n);
      this.#hasOwnHosts = true;
    } finally {
      rmSync(folder, { recursive: true });
    }
  }

  /** Each start gets a fresh copy. */
  #uncoverHosts(): void {
    this.#hasOwnHosts = false;
    try {
      this.#call("umount2", cString(HOSTS), MNT_DETACH);
    } catch (error) {
      // An editor that has replaced the machine's file has removed the mount with it.
      if (codeOf(error) !== "EINVAL") throw error;
    }
  }
}
