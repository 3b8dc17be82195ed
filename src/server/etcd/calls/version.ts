// The version of etcd's API that is served, which clients check for features, and Synod's own version.

import { readFileSync } from "node:fs";
import { allKnow } from "../../../base/protocol-versions.js";

export const API_VERSION = "3.7.5";
export const API_CLUSTER_VERSION = "3.7.0";

/** As in etcd, the version that all members have, so that a client that goes by it can call any of them. */
export function clusterVersionOf(roster: { readonly version: number } | null): string {
  return roster !== null && !allKnow(roster, "rangeStream") ? "3.6.0" : API_CLUSTER_VERSION;
}

export function packageVersion(): string {
  const { version } = JSON.parse(readFileSync(new URL(import.meta.resolve("synod/package.json")), "utf8"));
  return version;
}
