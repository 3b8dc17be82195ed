// Makes a server listen at a TCP address or on a Unix socket.
import { lstatSync, rmSync } from "node:fs";
import { connect, type Server } from "node:net";
import type { ListenPlace } from "../../../base/host-port.js";
import { ListenError } from "./listen-error.js";

/** Rejects with `ListenError`. */
export async function listenAt(server: Server, place: ListenPlace, what: string): Promise<void> {
  const { host, port, path, isDualStack } = place;
  // Without a host, Node.js takes both families, or IPv4 on a machine without IPv6.
  const address = isDualStack && (host === "0.0.0.0" || host === "::") ? { port } : { host, port };
  try {
    if (path !== undefined && (await isAbandoned(path))) rmSync(path, { force: true });
    await new Promise<void>((resolve, reject) => {
      server.once("error", reject);
      server.listen(path === undefined ? address : { path }, () => {
        server.off("error", reject);
        resolve();
      });
    });
  } catch (error) {
    throw new ListenError(what, host, port, error as Error, path);
  }
}

/** Whether a killed process has left its socket there. Other files, and sockets in use, are not ours to remove. */
async function isAbandoned(path: string): Promise<boolean> {
  if (lstatSync(path, { throwIfNoEntry: false })?.isSocket() !== true) return false;
  return new Promise((resolve) => {
    const probe = connect({ path }, () => {
      probe.destroy();
      resolve(false);
    });
    probe.on("error", ({ code }: NodeJS.ErrnoException) => resolve(code === "ECONNREFUSED"));
  });
}
