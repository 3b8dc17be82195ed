// Mounts a file system as root, and passes the kernel's requests to it. Rule: this process never touches the mount,
// not even with `stat`, because it would wait for its own answer.
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { closeSync, openSync, read, readFileSync, writeSync } from "node:fs";
import { text } from "node:stream/consumers";
import { promisify } from "node:util";
import { messageOf } from "../../base/thrown.js";
import type { FileSystem } from "../files/file-system.js";
import { answer } from "../fuse/answers.js";
import { MAX_WRITE_BYTES } from "../fuse/messages.js";
import { codeOf } from "../store/connection.js";

const DEVICE = "/dev/fuse";
/** The kernel checks permissions. Other users may use the mount, as the command does with another one. */
const OPTIONS = "rootmode=40000,default_permissions,allow_other,nosuid,nodev,noatime";
const TYPE = "fuse.synod";
/** Only `--force` ends the read of the device that is under way. It takes one thread of libuv's pool. */
const UNMOUNT = ["--internal-only", "--no-canonicalize", "--force", "--lazy"];
const REQUEST_BYTES = MAX_WRITE_BYTES + 4096;
/** The program was interrupted, and no longer waits for that request. */
const WITHDRAWN: readonly unknown[] = ["ENOENT", "EINTR", "EAGAIN"];

const readDevice = promisify(read);

export class MountFailed extends Error {}

export class Mount {
  readonly #path: string;
  readonly #device: number;
  readonly #served: Promise<void>;
  #isEnding = false;

  private constructor(path: string, device: number, files: FileSystem, giveUp: (cause: unknown) => void) {
    this.#path = path;
    this.#device = device;
    this.#served = this.#serve(files, giveUp).catch(giveUp);
    process.on("exit", this.#unmountNow);
  }

  /**
   * `path` must be absolute, and without links. `giveUp` is called if the mount can no longer be served, also if
   * somebody else has removed it.
   */
  static async at(path: string, files: FileSystem, giveUp: (cause: unknown) => void): Promise<Mount> {
    const device = openDevice();
    const options = `fd=3,user_id=${process.getuid?.()},group_id=${process.getgid?.()},${OPTIONS}`;
    try {
      // A helper of that type, or resolving the path afterwards, would wait for answers that nobody gives yet.
      await runTool(
        "mount",
        ["--internal-only", "--no-canonicalize", "-t", TYPE, "-o", options, "synod", path],
        device,
      );
    } catch (error) {
      closeSync(device);
      throw error;
    }
    return new Mount(path, device, files, giveUp);
  }

  /** Programs that still use the mount get `ENOTCONN` from then on, also for the requests that have no answer yet. */
  async end(): Promise<void> {
    this.#isEnding = true;
    process.off("exit", this.#unmountNow);
    const closed = this.#served.then(() => closeSync(this.#device));
    // If somebody else has unmounted it, that path is another file system's. Programs that still use it may keep the
    // read waiting, and their next request ends it.
    if (!isMounted(this.#path)) return;
    await runTool("umount", [...UNMOUNT, this.#path]);
    await closed;
  }

  /** An exit waits for the read of the device, while this process still has its data directory locked. */
  readonly #unmountNow = (): void => {
    if (isMounted(this.#path)) spawnSync("umount", [...UNMOUNT, this.#path]);
  };

  async #serve(files: FileSystem, giveUp: (cause: unknown) => void): Promise<void> {
    const buffer = new Uint8Array(REQUEST_BYTES);
    const reply = (bytes: Uint8Array | null): void => {
      if (bytes !== null && !this.#isEnding) this.#send(bytes);
    };
    while (!this.#isEnding) {
      try {
        const { bytesRead } = await readDevice(this.#device, buffer, 0, buffer.length, null);
        if (!this.#isEnding) answer(files, buffer.slice(0, bytesRead)).then(reply).catch(giveUp);
      } catch (cause) {
        if (WITHDRAWN.includes(codeOf(cause))) continue;
        const isGone = codeOf(cause) === "ENODEV";
        if (!this.#isEnding) throw isGone ? new MountFailed(`${this.#path} was unmounted`, { cause }) : cause;
      }
    }
  }

  #send(bytes: Uint8Array): void {
    try {
      writeSync(this.#device, bytes);
    } catch (error) {
      // If the mount is gone, the next read says so.
      if (codeOf(error) !== "ENOENT" && codeOf(error) !== "ENODEV") throw error;
    }
  }
}

/** Whether the topmost mount at `path` is a volume. */
function isMounted(path: string): boolean {
  const escaped = path.replace(
    /[ \t\n\\]/g,
    (char) => `\\${char.charCodeAt(0).toString(8).padStart(3, "0")}`,
  );
  const mounts = readFileSync("/proc/self/mounts", "utf8")
    .split("\n")
    .map((line) => line.split(" "));
  return mounts.findLast(([, place]) => place === escaped)?.[2] === TYPE;
}

function openDevice(): number {
  try {
    return openSync(DEVICE, "r+");
  } catch (cause) {
    throw new MountFailed(
      `a volume needs Linux with FUSE, but ${DEVICE} cannot be opened (${messageOf(cause)}): load it with modprobe fuse, ` +
        `or give a container --device ${DEVICE} and --cap-add SYS_ADMIN`,
      { cause },
    );
  }
}

/** The tool gets `descriptor` as its number 3. */
async function runTool(tool: string, args: readonly string[], descriptor?: number): Promise<void> {
  const child = spawn(tool, args, { stdio: ["ignore", "ignore", "pipe", descriptor ?? "ignore"] });
  const [complaint, [status]] = await Promise.all([text(child.stderr!), once(child, "exit")]);
  if (status !== 0) throw new MountFailed(`${tool} has failed: ${complaint.trim()}`);
}
