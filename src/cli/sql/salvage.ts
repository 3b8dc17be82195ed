// `synod sql salvage`: saves the rows of a damaged database, and says what is lost.
import { existsSync } from "node:fs";
import { printable } from "../../base/printable.js";
import { shellWord } from "../../base/shell-words.js";
import { isForeseen } from "../../base/thrown.js";
import { salvage } from "../../database/salvage/salvage.js";
import { withPart } from "../../library/node/backup/local-files.js";
import { CommandFailed } from "../failures.js";

export async function runSalvage(dataDir: string, path: string): Promise<void> {
  if (existsSync(path)) throw new CommandFailed(`${path} exists: remove it, or choose another name`);
  const losses = await withPart(path, "refuse", (part) => salvage(dataDir, part)).catch((error: unknown) => {
    throw isForeseen(error) ? new CommandFailed(printable(error.message)) : error;
  });
  for (const loss of losses) console.error(`Warning: ${printable(loss)}`);
  console.log(`Saved ${losses.length === 0 ? "all rows" : "the readable rows"} of this replica at ${path}.`);
  console.log(
    `Start from it in a new data directory, with the restore option or with: synod sql restore ${shellWord(path)}`,
  );
}
