// Backups in the S3 gateway of SeaweedFS. The tests run in a process of their own, whose only AWS settings lead there.
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { start } from "../../support/process.js";
import { get } from "../../support/real-cluster.js";
import { scratchFolder } from "../../support/scratch-folder.js";
import { until } from "../../support/until.js";
import { findProgram } from "../find-program.js";
import type { Program, Trial } from "../trial.js";
import { startWeed } from "../weed.js";

const KEYS = { accessKey: "access-key-of-the-test", secretKey: "secret/key+of-the-test" };

async function run(trial: Trial): Promise<void> {
  findProgram("age", "install Debian's age");
  const folder = scratchFolder();
  const identities = [{ name: "test", credentials: [KEYS], actions: ["Admin", "Read", "Write", "List"] }];
  await writeFile(join(folder, "s3.json"), JSON.stringify({ identities }));
  const { weed, s3Url } = await startWeed(trial, folder, ["-s3", "-s3.config=s3.json", "-volume.max=30"]);
  await until(
    () => get(`${s3Url}/healthz`),
    () => weed.output,
    { everyMs: 200, timeoutMs: 300_000 },
  );
  const inherited = Object.keys(process.env).filter((name) => name.startsWith("AWS_"));
  const env = {
    ...Object.fromEntries(inherited.map((name) => [name, undefined])),
    OLD_BACKUPS: trial.isQuick ? "10" : "1100",
    HOME: folder,
    TMPDIR: scratchFolder(),
    AWS_ENDPOINT_URL: s3Url,
    AWS_ACCESS_KEY_ID: KEYS.accessKey,
    AWS_SECRET_ACCESS_KEY: KEYS.secretKey,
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
