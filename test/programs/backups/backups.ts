// Backups in the S3 gateway of SeaweedFS. The tests run in a process of their own, whose only AWS settings lead there.
import { fileURLToPath } from "node:url";
import { start } from "../../support/process.js";
import { scratchFolder } from "../../support/scratch-folder.js";
import { findProgram } from "../find-program.js";
import type { Program, Trial } from "../trial.js";
import { startS3 } from "../weed.js";

async function run(trial: Trial): Promise<void> {
  findProgram("age", "install Debian's age");
  const folder = scratchFolder();
  const store = await startS3(trial, folder);
  const env = {
    OLD_BACKUPS: trial.isQuick ? "10" : "1100",
    HOME: folder,
    TMPDIR: scratchFolder(),
    ...store,
  };
  const test = (file: string): Promise<string> =>
    start(process.execPath, [fileURLToPath(new URL(file, import.meta.url))], { env }).succeeded();
  await trial.step("uploads, retention and restores work through a faulty network", () => test("store.js"));
  await trial.step("a cluster that lost every disk comes back by the manual", () => test("manual.js"));
}

export const backups: Program = {
  name: "backups",
  what: "encrypted backups in an object store",
  hasNoControl: true,
  run,
};
