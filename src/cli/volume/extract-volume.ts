// `synod snapshot extract` for the backup of a volume. It mounts nothing.
import { printableLine } from "../../base/printable.js";
import { isOfTables } from "../../database/offline/stored-sql.js";
import { SqlError } from "../../sql/queries/sql-error.js";
import { CopyFailed } from "../../volume/copy/copying.js";
import { VOLUME } from "../../volume/product.js";
import { NotAVolume } from "../../volume/store/schema.js";
import { CommandFailed } from "../failures.js";
import { printCopied } from "./print-copied.js";

/** `inner` is the one path in the volume that is wanted. */
export async function extractFromVolume(
  backup: string,
  to: string,
  inner: string | undefined,
): Promise<void> {
  const copied = await VOLUME.extract(backup, to, inner).catch((error: unknown) => {
    if (isOfTables(error))
      throw new CommandFailed(
        `the tables in this backup cannot be read (${printableLine(error.message)}): use another one`,
      );
    throw error instanceof CopyFailed || error instanceof NotAVolume || error instanceof SqlError
      ? new CommandFailed(error.message)
      : error;
  });
  printCopied(copied, inner === undefined ? `Files saved in ${to}` : `Saved at ${to}`);
}
