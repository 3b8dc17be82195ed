// Mounts and unmounts a volume: as root with the system calls, and as another user with fusermount3.
import { spawnSync } from "node:child_process";
import { closeSync, mkdirSync, openSync, readdirSync, readlinkSync } from "node:fs";
import { basename, dirname } from "node:path";
import { codeOf, messageOf } from "../../../base/thrown.js";
import { type CallC, cString, O_CLOEXEC } from "../../daemon/c-library.js";
import { CommandFailed } from "../../failures.js";
import { type BareMountPoint, holdMountPoint, removeMountPoint } from "../system/mount-point.js";
import { OWN_SOURCE, SUBTYPE, volumeAt } from "../system/mount-table.js";
import { isRoot, objectionToLinks, withDirectory } from "../system/path-owners.js";
import type { Step } from "../system/places.js";

const DEVICE = "/dev/fuse";
const HELPER = "fusermount3";
const HELPER_TIMEOUT_MS = 10_000;
/** The kernel checks permissions. */
const OPTIONS = "default_permissions";
const REMEDY = `load FUSE with "modprobe fuse", or give a container --device ${DEVICE}, --cap-add SYS_ADMIN and --security-opt apparmor=unconfined`;

/** Linux's values. */
const AF_UNIX = 1;
const SOCK_STREAM = 1;
const MSG_DONTWAIT = 0x40;
const MSG_CMSG_CLOEXEC = 0x4000_0000;
const MountFlag = { noSuid: 2n, noDev: 4n, noAtime: 1024n };
const MNT_DETACH = 2;
const UMOUNT_NOFOLLOW = 8;

export class MountFailed extends CommandFailed {}

export interface MountPoint extends BareMountPoint {
  /** How `--volume` has led there. */
  readonly steps: readonly Step[];
  readonly commandUid: number;
}

export function socketPair(call: CallC): readonly [number, number] {
  const ends = new Int32Array(new ArrayBuffer(8));
  call("socketpair", AF_UNIX, SOCK_STREAM | O_CLOEXEC, 0, Buffer.from(ends.buffer));
  return [ends[0]!, ends[1]!];
}

export interface Mounted {
  /** The descriptor that gets the kernel's requests. */
  readonly device: number;
  /** Until this is called, the mount point cannot be removed. */
  endHold(): void;
}

export function mountDevice(call: CallC, point: MountPoint): Mounted {
  const { path, steps, commandUid } = point;
  removeDeadMounts(call, path);
  const other = volumeAt(path);
  if (other !== null)
    throw new MountFailed(
      `process ${other} has mounted a volume at ${path}: stop it, or give each supervisor on this machine a --volume of its own`,
    );
  // Only now can the owner of the directory be seen.
  const objection = objectionToLinks(steps, commandUid);
  if (objection !== null) throw new MountFailed(`--volume: ${objection}`);
  const mountOn = (directory: string): Mounted => {
    const endHold = holdMountPoint(call, directory);
    try {
      return { endHold, device: isRoot() ? mountAsRoot(call, path, directory) : mountWithHelper(call, path) };
    } catch (error) {
      endHold();
      removeMountPoint(call, point);
      throw error;
    }
  };
  try {
    if (isRoot()) return withDirectory(path, mountOn, { creates: true });
    mkdirSync(path, { recursive: true });
    return mountOn(path);
  } catch (error) {
    if (error instanceof MountFailed) throw error;
    throw new MountFailed(
      `--volume must be a directory that this user may create or write (${codeOf(error)} for ${path})`,
    );
  }
}

/** Removes what a killed supervisor has left, and what this one no longer serves. Its device must be closed. */
export function removeDeadMounts(call: CallC, path: string): void {
  for (
    let pid = volumeAt(path);
    pid !== null && (pid === process.pid || !hasDevice(pid));
    pid = volumeAt(path)
  ) {
    try {
      detach(call, path);
    } catch (error) {
      // The keeper of that supervisor may have been quicker.
      if (volumeAt(path) === pid)
        throw new MountFailed(`the dead mount at ${path} cannot be removed: ${messageOf(error)}`);
    }
  }
}

/** Programs that still use it do not keep it there, and get ENOTCONN. */
function detach(call: CallC, path: string): void {
  if (!isRoot()) runHelper(["-u", "-z"], path);
  else
    withDirectory(dirname(path), (parent) =>
      call("umount2", cString(`${parent}/${basename(path)}`), MNT_DETACH | UMOUNT_NOFOLLOW),
    );
}

/** A later process may have the id of the supervisor. One that cannot be examined counts as alive. */
function hasDevice(pid: number): boolean {
  const isDevice = (descriptor: string): boolean => {
    try {
      return readlinkSync(`/proc/${pid}/fd/${descriptor}`) === DEVICE;
    } catch (error) {
      return codeOf(error) !== "ENOENT";
    }
  };
  try {
    return readdirSync(`/proc/${pid}/fd`).some(isDevice);
  } catch (error) {
    return codeOf(error) !== "ENOENT";
  }
}

function mountAsRoot(call: CallC, path: string, pinned: string): number {
  let device: number | undefined;
  try {
    device = openSync(DEVICE, "r+");
    // Other users may use the mount, as the command does with `--user`.
    const options = `fd=${device},user_id=0,group_id=${process.getgid?.()},rootmode=40000,allow_other,${OPTIONS}`;
    const flags = MountFlag.noSuid | MountFlag.noDev | MountFlag.noAtime;
    call("mount", cString(OWN_SOURCE), cString(pinned), cString(`fuse.${SUBTYPE}`), flags, cString(options));
    return device;
  } catch (error) {
    if (device !== undefined) closeSync(device);
    throw new MountFailed(`the volume cannot be mounted at ${path} (${messageOf(error)}): ${REMEDY}`);
  }
}

/** The helper opens the device, and passes it back through a socket. */
function mountWithHelper(call: CallC, path: string): number {
  const [own, helpers] = socketPair(call);
  try {
    runHelper(
      ["-o", `fsname=${OWN_SOURCE},subtype=${SUBTYPE},nosuid,nodev,noatime,${OPTIONS}`],
      path,
      helpers,
    );
    return receiveDescriptor(call, own);
  } finally {
    closeSync(own);
    closeSync(helpers);
  }
}

function runHelper(flags: readonly string[], path: string, socket?: number): void {
  const { error, status, stderr } = spawnSync(HELPER, [...flags, "--", path], {
    stdio: ["ignore", "ignore", "pipe", socket ?? "ignore"],
    env: { PATH: process.env.PATH, _FUSE_COMMFD: "3" },
    encoding: "utf8",
    timeout: HELPER_TIMEOUT_MS,
    killSignal: "SIGKILL",
  });
  if (error !== undefined)
    throw new MountFailed(
      `only root can mount a volume without ${HELPER} (${error.message}): install the package fuse3, or run as root with --user`,
    );
  if (status !== 0)
    throw new MountFailed(
      `${stderr.trim()}: this user must be allowed to write to the volume's directory and to ${DEVICE}. If that is missing, ${REMEDY}`,
    );
}

/** The structures are those of 64-bit Linux. */
function receiveDescriptor(call: CallC, socket: number): number {
  const words = (...values: bigint[]): Buffer => Buffer.from(BigUint64Array.from(values).buffer);
  const byte = words(0n);
  // `cmsghdr`: its length, its level and type, and then the descriptor.
  const control = words(0n, 0n, 0n);
  const vector = words(call.addressOf(byte), 1n);
  // `msghdr`: no name, one vector, the control data, and flags.
  const message = words(
    0n,
    0n,
    call.addressOf(vector),
    1n,
    call.addressOf(control),
    BigInt(control.length),
    0n,
  );
  // The further arguments are ignored, and keep the buffers alive until the call has returned.
  call("recvmsg", socket, message, MSG_CMSG_CLOEXEC | MSG_DONTWAIT, byte, vector);
  if (control.readBigUInt64LE(0) === 0n)
    throw new MountFailed(`${HELPER} has not passed on the device: update the package fuse3`);
  return control.readInt32LE(16);
}
