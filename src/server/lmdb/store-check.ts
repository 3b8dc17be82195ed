// Lets another process read the store first, because a damaged one may crash whoever opens it. Only done if the
// previous process gives reason for it.
import { fileURLToPath } from "node:url";
import { DataDirectoryError } from "../../library/for-products/errors.js";
import { UnknownStoreFormat } from "../kv/records/record-store.js";
import type { Verdict } from "./check.js";
import { askReader } from "./reader-process.js";

const PROGRAM = fileURLToPath(new URL("./check.js", import.meta.url));
/** In a damaged tree, lmdb may loop forever. */
const SILENT_MS = 60_000;

/**
 * Returns what is wrong with the store, or null. Rejects with `UnknownStoreFormat`, or with `DataDirectoryError` if the
 * check failed.
 */
export async function checkInChild(
  directory: string,
  program = PROGRAM,
  silentMs = SILENT_MS,
): Promise<string | null> {
  const outcome = await askReader<Verdict>([program, directory], silentMs);
  if ("damage" in outcome) return `reading it ${outcome.damage}`;
  if ("failure" in outcome) {
    throw new DataDirectoryError(
      `could not check ${directory}: ${outcome.failure}; nothing was changed, start again`,
    );
  }
  const { fault, isUnknown } = outcome.answer;
  if (fault !== null && isUnknown) throw new UnknownStoreFormat(fault);
  return fault;
}
