// Who owns a volume, as its database records it. Rule: every change is made in a transaction that checks the epoch
// (M4), and may be repeated if its outcome is unknown.
import type { Connection, Run } from "./connection.js";
import { checkFormat, isVolume, TABLE_NAMES } from "./schema.js";

/** A released volume without a named successor is for anyone. No member has this id. */
export const ANYONE = 0;

export interface Tenure {
  readonly epoch: number;
  /** Names the one attempt of one process that has won this epoch. */
  readonly claim: string;
  readonly member: number;
  /** For so long after the next epoch begins, the command of this owner or of an earlier one may still run (M6). */
  readonly timeoutMs: number;
  /** Null until the owner has released the volume. */
  readonly successor: number | null;
  /** How often in a row the command has ended soon after its start, under any owner (M8). */
  readonly failures: number;
}

/** Another supervisor has taken the volume over. */
export class EpochLost extends Error {
  constructor() {
    super("another supervisor has taken over the volume");
  }
}

/** Null if no volume has been created yet. Rejects with `NotAVolume`. */
export async function readTenure(connection: Connection): Promise<Tenure | null> {
  if (!isVolume(await connection.read(TABLE_NAMES))) return null;
  checkFormat(Number((await connection.read("SELECT format FROM volume"))[0]?.[0]));
  const [row] = await connection.read(
    "SELECT epoch, claim, member, timeout_ms, successor, failures FROM volume",
  );
  const [epoch, claim, member, timeoutMs, successor, failures] = row!;
  return {
    epoch: Number(epoch),
    claim: String(claim),
    member: Number(member),
    timeoutMs: Number(timeoutMs),
    successor: successor === null ? null : Number(successor),
    failures: Number(failures),
  };
}

export type Claim = Pick<Tenure, "epoch" | "claim" | "member" | "timeoutMs">;

/** Begins `epoch` if the one before it is still the latest. Throws `EpochLost`. */
export function beginEpoch(run: Run, { epoch, claim, member, timeoutMs }: Claim): void {
  const changes = "epoch = ?, claim = ?, member = ?, timeout_ms = ?, successor = NULL, commits = 0";
  run(`UPDATE volume SET ${changes} WHERE epoch = ?`, epoch, claim, member, timeoutMs, epoch - 1);
  if (run("SELECT 1 FROM volume WHERE epoch = ? AND claim = ?", epoch, claim).length === 0)
    throw new EpochLost();
}

export type Amendment = Partial<Pick<Tenure, "timeoutMs" | "failures">> & { readonly successor?: number };

/** Throws `EpochLost`. */
export function amendTenure(run: Run, epoch: number, { timeoutMs, successor, failures }: Amendment): void {
  if (run("SELECT 1 FROM volume WHERE epoch = ?", epoch).length === 0) throw new EpochLost();
  const changes =
    "timeout_ms = coalesce(?, timeout_ms), successor = coalesce(?, successor), failures = coalesce(?, failures)";
  run(`UPDATE volume SET ${changes}`, timeoutMs ?? null, successor ?? null, failures ?? null);
}
