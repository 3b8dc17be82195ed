// The version of etcd's API that is served, which clients check for features, and Synod's own version.

import { readFileSync } from "node:fs";

export const API_VERSION = "3.7.5";
export const API_CLUSTER_VERSION = "3.7.0";

export function packageVersion(): string {
  const { version } = JSON.parse(readFileSync(new URL(import.meta.resolve("synod/package.json")), "utf8"));
  return version;
}
