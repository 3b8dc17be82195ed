// Who owns a volume, as its database records it. Rule: every change is made in a transaction that checks the epoch
// (M4), and may be repeated if its outcome is unknown.
import type { Connection, Run } from "./connection.js";
import { checkFormat, IDENTIFICATION, isVolume } from "./schema.js";

/** A released volume without a named successor is for anyone. No member has this id. */
export const ANYONE = 0;

export interface Tenure {
  /** That of the tables. */
  readonly format: number;
  readonly epoch: number;
  /** Names the one attempt of one process that has won this epoch. */
  readonly claim: string;
  readonly member: number;
  /** Where standbys reach the owner's command, on that member's host. It is 0 if they cannot. */
  readonly relayPort: number;
  /** For so long after the next epoch begins, the command of this owner or of an earlier one may still run (M6). */
  readonly timeoutMs: number;
  /** Null until the owner has released the volume. */
  readonly successor: number | null;
  /** How often in a row the command has failed, under any owner (M8). */
  readonly failures: number;
}

/** Another supervisor has taken the volume over. */
export class EpochLost extends Error {
  constructor() {
    super("another supervisor has taken over the volume");
  }
}

/** Null if no volume has been created yet. Rejects with `NotAVolume`. */
export async function readTenure(connection: Pick<Connection, "read">): Promise<Tenure | null> {
  if (!isVolume(await connection.read(IDENTIFICATION))) return null;
  checkFormat(Number((await connection.read("SELECT format FROM volume_head"))[0]?.[0]));
  return readTenureAgain(connection);
}

/** Skips the identification, so the caller must already know that the database is a volume. */
export async function readTenureAgain(connection: Pick<Connection, "read">): Promise<Tenure> {
  const [row] = await connection.read(
    "SELECT format, epoch, claim, member, relay_port, timeout_ms, successor, failures FROM volume_head",
  );
  const [format, epoch, claim, member, relayPort, timeoutMs, successor, failures] = row!;
  checkFormat(Number(format));
  return {
    format: Number(format),
    epoch: Number(epoch),
    claim: String(claim),
    member: Number(member),
    relayPort: Number(relayPort),
    timeoutMs: Number(timeoutMs),
    successor: successor === null ? null : Number(successor),
    failures: Number(failures),
  };
}

export type Claim = Pick<Tenure, "epoch" | "claim" | "member" | "relayPort" | "timeoutMs">;

/** Begins `epoch` if the one before it is still the latest. Throws `EpochLost`. */
export function beginEpoch(run: Run, { epoch, claim, member, relayPort, timeoutMs }: Claim): void {
  const changes =
    "epoch = ?, claim = ?, member = ?, relay_port = ?, timeout_ms = ?, successor = NULL, commits = 0";
  run(
    `UPDATE volume_head SET ${changes} WHERE epoch = ?`,
    epoch,
    claim,
    member,
    relayPort,
    timeoutMs,
    epoch - 1,
  );
  if (run("SELECT 1 FROM volume_head WHERE epoch = ? AND claim = ?", epoch, claim).length === 0)
    throw new EpochLost();
}

export type Amendment = Partial<Pick<Tenure, "timeoutMs" | "failures">> & { readonly successor?: number };

/** Throws `EpochLost`. */
export function checkEpoch(run: Run, epoch: number): void {
  if (run("SELECT 1 FROM volume_head WHERE epoch = ?", epoch).length === 0) throw new EpochLost();
}

/** Throws `EpochLost`. */
export function amendTenure(run: Run, epoch: number, { timeoutMs, successor, failures }: Amendment): void {
  checkEpoch(run, epoch);
  const changes =
    "timeout_ms = coalesce(?, timeout_ms), successor = coalesce(?, successor), failures = coalesce(?, failures)";
  run(`UPDATE volume_head SET ${changes}`, timeoutMs ?? null, successor ?? null, failures ?? null);
}
