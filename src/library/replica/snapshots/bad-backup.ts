// Thrown when a backup cannot be restored.
import { shareErrors } from "../../../base/shared-errors.js";

/** The backup is damaged, or something else than what this program can restore. Nothing was restored. */
export class BadBackup extends Error {
  override readonly name = "BadBackup";
  readonly code = "BAD_BACKUP";
}

shareErrors("library", { BadBackup });
