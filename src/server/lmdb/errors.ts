// Translates lmdb's errors. Rule: only real damage may be reported as damage, because a damaged store is set aside.
import { getSystemErrorName } from "node:util";
import { DataDirectoryError } from "../../library/for-products/errors.js";
import { StoreCorrupt } from "../kv/records/record-store.js";
import { RAISE_LIMIT } from "./address-space.js";
import { isCutShort } from "./file.js";

/**
 * lmdb's error numbers for: page not found, damaged, panic, wrong version, not a store, cursor or page full, a
 * transaction that met one of these, and an unknown problem.
 */
const CODES_OF_DAMAGE: readonly unknown[] = [
  -30797, -30796, -30795, -30794, -30793, -30787, -30786, -30782, -30779,
];

/** If a transaction fails, all of its writes are rejected with an error whose real reason is in another promise. */
export async function reasonOf(error: unknown): Promise<unknown> {
  try {
    await (error as { commitError?: Promise<void> }).commitError;
    return error;
  } catch (reason) {
    return reason;
  }
}

export function isOfDamage(error: unknown): boolean {
  return CODES_OF_DAMAGE.includes((error as { code?: unknown }).code);
}

export function damaged(error: unknown): StoreCorrupt {
  const text = `cannot read the store (${(error as Error).message})`;
  return new StoreCorrupt(text, { cause: error });
}

/** Every error of lmdb while reading counts as damage, not as a rejection of the command that reads (F32). */
export function reading<T>(read: () => T): T {
  try {
    return read();
  } catch (error) {
    throw error instanceof StoreCorrupt ? error : damaged(error);
  }
}

/** Why lmdb could not open the store in `directory`. Errors of the system get the form that they have in Node.js. */
export async function notOpened(directory: string, error: unknown): Promise<unknown> {
  const { code: number, message } = error as { code?: unknown; message: string };
  if (typeof number !== "number") return error;
  // lmdb's own errors are negative, and are about the content of the file.
  if (number < 0) return damaged(error);
  const code = getSystemErrorName(-number);
  if (code !== "ENOMEM") {
    return Object.assign(new Error(`${code}: ${message}`, { cause: error }), {
      code,
      syscall: "open",
      path: directory,
    });
  }
  // lmdb maps as many pages as the file claims to have.
  if (await isCutShort(directory)) return damaged(error);
  const text = `not enough memory or address space for the store in ${directory}: free some, or ${RAISE_LIMIT}`;
  return new DataDirectoryError(text, { cause: error });
}

/** How long after a failed transaction lmdb may still reject promises. */
const ABANDONED_MS = 1_000;

/**
 * When a transaction fails, lmdb also rejects promises that it created internally and never returned. They must not end
 * the process. Call this in the same turn as the failure.
 */
export function ignoreAbandonedWrites(): void {
  const judge = (reason: unknown) => {
    if ((reason as { commitError?: unknown } | null)?.commitError === undefined) throw reason;
  };
  process.on("unhandledRejection", judge);
  setTimeout(() => process.off("unhandledRejection", judge), ABANDONED_MS);
}
