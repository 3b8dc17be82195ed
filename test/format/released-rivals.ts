// The replicas with which `record.ts` makes two clusters meet on one list, and the tests open one of them.
import { createReplica } from "../../src/index.js";
import { jobs } from "./released-members.js";

/** The replica `n0` or `n1`, at that position of the list for discovery. */
export function openRival(dataDir: string, hosts: readonly string[], position: number) {
  return createReplica({
    dataDir,
    machine: jobs,
    name: `n${position}`,
    address: hosts[position]!,
    discover: { hosts, size: 3 },
    secret: "a secret that only the members know",
  }).on("fault", () => {});
}
