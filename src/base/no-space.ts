// Errors that mean "the disk is full". They have the operating system's error code, whoever throws them.

/** Either the disk is full or the user's quota is used up. */
const CODES: readonly unknown[] = ["ENOSPC", "EDQUOT"];

export function isNoSpace(error: unknown): error is Error {
  return CODES.includes((error as { code?: unknown } | null)?.code);
}

export function noSpace(text: string, cause?: unknown): Error {
  return Object.assign(new Error(`ENOSPC: ${text}`, { cause }), { code: "ENOSPC" });
}

/** A limit other than the disk's, which has the same effects. `alarm` tells the operator the cause and the way out. */
export function limitReached(alarm: string): Error {
  return Object.assign(new Error(alarm), { code: "ENOSPC", alarm });
}

/** Null unless the error is from `limitReached`. */
export function alarmOfLimit(error: unknown): string | null {
  return (error as { alarm?: string } | undefined)?.alarm ?? null;
}
