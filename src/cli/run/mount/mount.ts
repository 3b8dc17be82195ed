// Passes the kernel's requests to a file system. Rule: this process never touches the mount, not even with `stat`,
// because it would wait for its own answer.
import { closeSync, constants, writeSync } from "node:fs";
import { Socket } from "node:net";
import { codeOf } from "../../../base/thrown.js";
import type { FileSystem } from "../../../volume/files/file-system.js";
import { answer, type Observer } from "../../../volume/fuse/answers.js";
import { MAX_WRITE_BYTES } from "../../../volume/fuse/messages.js";
import type { CallC } from "../../daemon/c-library.js";
import { O_CLOEXEC } from "../../daemon/c-library.js";
import { removeMountPoint } from "../system/mount-point.js";
import { MountFailed, type MountPoint, mountDevice, removeDeadMounts, socketPair } from "./device.js";

const REQUEST_BYTES = MAX_WRITE_BYTES + 4096;
const F_SETFL = 4;

/** Throws `MountFailed` unless this process could mount a volume there now. */
export function tryMount(call: CallC, point: MountPoint): void {
  const { device, endHold } = mountDevice(call, point);
  closeSync(device);
  unmount(call, point, endHold);
}

/** The device must be closed. `MachineChecks` warns of a mount point that has to stay. */
function unmount(call: CallC, point: MountPoint, endHold: () => void): void {
  endHold();
  removeDeadMounts(call, point.path);
  removeMountPoint(call, point);
}

/**
 * Returns the function that unmounts. Programs then get `ENOTCONN`, also for the requests that have no answer yet.
 * `giveUp` is called if the mount can no longer be served, also if somebody else has removed it.
 */
export function mount(
  call: CallC,
  point: MountPoint,
  files: FileSystem,
  observer: Observer,
  giveUp: (cause: unknown) => void,
): () => void {
  const { path } = point;
  const reply = (bytes: Uint8Array | null): void => {
    if (bytes === null || requests.destroyed) return;
    try {
      writeSync(descriptor, bytes);
    } catch (error) {
      // The program no longer waits for it, or the mount is gone, which the next read says.
      if (codeOf(error) !== "ENOENT" && codeOf(error) !== "ENODEV") throw error;
    }
  };
  const { device, endHold } = mountDevice(call, point);
  const { requests, descriptor } = listenTo(call, device, (request) => {
    answer(files, request, observer).then(reply).catch(giveUp);
  });
  requests.on("error", (cause) =>
    giveUp(codeOf(cause) === "ENODEV" ? new MountFailed(`somebody has unmounted ${path}`) : cause),
  );
  return () => {
    requests.destroy();
    unmount(call, point, endHold);
  };
}

/**
 * Node.js would read a device in a thread, which is slower, and which nothing but root could interrupt. It waits for a
 * socket in the event loop, so the device takes the place of one. Each read gives one request.
 */
function listenTo(
  call: CallC,
  device: number,
  onRequest: (request: Buffer) => void,
): { readonly requests: Socket; readonly descriptor: number } {
  const [descriptor, unused] = socketPair(call);
  const buffer = Buffer.alloc(REQUEST_BYTES);
  const callback = (length: number): boolean => {
    onRequest(Buffer.from(buffer.subarray(0, length)));
    return true;
  };
  const requests = new Socket({
    fd: descriptor,
    readable: true,
    writable: false,
    onread: { buffer, callback },
  });
  call("fcntl", device, F_SETFL, constants.O_NONBLOCK);
  call("dup3", device, descriptor, O_CLOEXEC);
  closeSync(device);
  closeSync(unused);
  return { requests, descriptor };
}
