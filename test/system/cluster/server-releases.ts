// Releases of the server, as the tests of upgrades start them.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { RealCluster } from "../../support/real-cluster.js";
import { earlierRelease, RELEASES } from "./earlier-release.js";

export interface Release {
  readonly command: readonly [string, ...string[]];
  /** The newest protocol version that it knows. */
  readonly version: number;
}

export function releaseAt(program: string, version: number): Release {
  return { command: [process.execPath, program, "serve"], version };
}

export function released(name: keyof typeof RELEASES): Release {
  return releaseAt(earlierRelease(name), RELEASES[name].version);
}

/** The protocol version that the data directory of member `i` names. */
export function versionOf(cluster: Pick<RealCluster, "dataDir">, i: number): number {
  const [line] = readFileSync(join(cluster.dataDir(i), "identity"), "utf8").split("\n");
  return (JSON.parse(line!) as { version: number }).version;
}
