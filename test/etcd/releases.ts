// The releases of etcd that must accept an extracted snapshot, and how a cluster of one is restored from it.
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../support/checkout.js";
import { etcdProgram } from "../support/go-programs.js";
import { start } from "../support/process.js";
import { RealCluster } from "../support/real-cluster.js";

const EARLIER = ["3.5.37", "3.6.18"];
const BUILD_WITHIN_MS = 20 * 60_000;

/** The paths of its programs. */
export interface Release {
  readonly etcd: string;
  readonly etcdutl: string;
}

export function currentRelease(): Release {
  return { etcd: etcdProgram("etcd"), etcdutl: etcdProgram("etcdutl") };
}

/** If `isQuick`, only the current one. A build blocks this process for minutes, so call this early. */
export function releases(isQuick: boolean): Release[] {
  return [currentRelease(), ...(isQuick ? [] : EARLIER.map(built))];
}

/** Each needs a Go module of its own, because a module has only one version of a package. */
function built(version: string): Release {
  const cwd = join(ROOT, "node_modules/.cache/go", `release-${version}`);
  const release = { etcd: join(cwd, "etcd"), etcdutl: join(cwd, "etcdutl") };
  if (existsSync(release.etcdutl)) return release;
  console.error(`building etcd ${version}, which can take a few minutes`);
  mkdirSync(cwd, { recursive: true });
  writeFileSync(join(cwd, "go.mod"), "module release\ngo 1.26\n");
  const go = (...args: string[]): unknown =>
    execFileSync("go", args, { cwd, stdio: "pipe", timeout: BUILD_WITHIN_MS });
  const server = "go.etcd.io/etcd/server/v3";
  const utility = "go.etcd.io/etcd/etcdutl/v3";
  go("get", `${server}@v${version}`, `${utility}@v${version}`);
  go("build", "-o", release.etcd, server);
  go("build", "-o", release.etcdutl, utility);
  return release;
}

/** `args` are for `etcdutl snapshot restore`. The caller must close the cluster. */
export async function restoreEtcd(
  { etcd, etcdutl }: Release,
  args: readonly string[],
  count = 1,
): Promise<RealCluster> {
  const cluster = await RealCluster.create(count, { command: [etcd] });
  try {
    for (const [i, { name }] of cluster.members.entries()) {
      await start(etcdutl, [
        ...["snapshot", "restore", ...args, `--name=${name}`, `--data-dir=${cluster.dataDir(i)}`],
        ...[
          `--initial-cluster=${cluster.initialCluster()}`,
          `--initial-advertise-peer-urls=${cluster.peerUrl(i)}`,
        ],
      ]).succeeded();
      cluster.launch(i);
    }
    await cluster.ready();
    return cluster;
  } catch (error) {
    await cluster.close();
    throw error;
  }
}
