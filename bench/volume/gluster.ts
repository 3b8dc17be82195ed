// GlusterFS with three replicas on this machine, in namespaces of its own. It needs root and glusterfs-server.
import { chmodSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { type Running, run, start } from "../../test/support/process.js";
import { scratchFolder } from "../../test/support/scratch-folder.js";

/** GlusterFS refuses bricks on loopback. Nothing outside the namespace can reach this address. */
const ADDRESS = "198.18.0.1";
const SCRIPT = `
  ip link set lo up; ip link add bricks type veth peer name unused
  ip address add ${ADDRESS}/30 dev bricks; ip link set bricks up; ip link set unused up
  for folder in /var/lib/glusterd /var/log/glusterfs /run; do mkdir -p $folder; mount -t tmpfs tmpfs $folder; done
  glusterd
  gluster --mode=script volume create files replica 3 ${ADDRESS}:"$0"/brick{1,2,3} force
  gluster volume start files
  sleep 3; mount -t glusterfs ${ADDRESS}:/files "$0"/mount
  echo mounted; exec cat`;

export interface Gluster {
  readonly folder: string;
  /** The words before a command that is to see that folder. */
  readonly enter: readonly string[];
  readonly running: Running;
}

/** Null if it is not installed. */
export async function startGluster(): Promise<Gluster | null> {
  if ((await run("sh", ["-c", "command -v glusterd"])).status !== 0) return null;
  const home = scratchFolder();
  const folder = join(home, "mount");
  mkdirSync(folder);
  chmodSync(home, 0o755);
  const namespaces = ["--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"];
  const running = start("unshare", [...namespaces, "bash", "-ec", SCRIPT, home], { input: "" });
  await running.line("mounted");
  return { folder, enter: ["nsenter", `--mount=/proc/${running.pid}/ns/mnt`], running };
}
