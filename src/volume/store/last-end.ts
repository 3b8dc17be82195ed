// How, when and where the command has last ended (M23). The volume records that from format 3 on, so that every machine
// can tell, even after the machine that saw it has died. Both columns hold JSON.
import type { CommandEnd, MemberName } from "../../library/for-products/admin.js";
import type { Connection, Run } from "./connection.js";
import { checkEpoch } from "./tenure.js";

export const FORMAT_WITH_LAST_END = 3;

export interface Runs {
  /** Who has begun a run, and has not recorded its end. In a restored backup, that is a member of another cluster. */
  readonly runningOn: { readonly clusterId: string; readonly member: MemberName } | null;
  readonly lastEnd: CommandEnd | null;
}

export const NO_RUNS: Runs = { runningOn: null, lastEnd: null };

export async function readRuns(connection: Pick<Connection, "read">, format: number): Promise<Runs> {
  if (format < FORMAT_WITH_LAST_END) return NO_RUNS;
  const [row] = await connection.read("SELECT running_on, last_end FROM volume_head");
  const [runningOn, lastEnd] = row!.map((text) => JSON.parse(String(text)));
  return { runningOn, lastEnd };
}

/** It may be repeated. Throws `EpochLost`. */
export function recordRuns(run: Run, epoch: number, { runningOn, lastEnd }: Runs): void {
  checkEpoch(run, epoch);
  run(
    "UPDATE volume_head SET running_on = ?, last_end = ?",
    runningOn && JSON.stringify(runningOn),
    lastEnd && JSON.stringify(lastEnd),
  );
}
