// Makes V8 optimize a server's functions sooner. By default it waits for hundreds of calls, and starts counting again
// whenever a function takes a new path. A put runs through some 700 short functions, so a member that has just started,
// or has just become the leader, would be slow for its first thousands of requests.
import { setFlagsFromString } from "node:v8";

/** The major versions of V8 that are known to have these flags. Others might print an error. */
const VERSIONS = [13, 14];
const FLAGS = ["--invocation-count-for-maglev=100", "--minimum-invocations-after-ic-update=50"];

/** Applies to the whole process from now on. */
export function compileEarly(): void {
  if (!VERSIONS.includes(Number.parseInt(process.versions.v8, 10))) return;
  for (const flag of FLAGS) setFlagsFromString(flag);
}
