// `npm run test:release [-- PART...]`: builds a release, and tries it and the files in deploy/. Each part has its own
// network, mounts and processes, so it uses the usual ports and leaves nothing behind. That needs root.
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { ROOT } from "../support/checkout.js";
import { etcdProgram } from "../support/go-programs.js";
import { helpIfAsked } from "../support/help.js";
import { start } from "../support/process.js";
import { scratchFolder } from "../support/scratch-folder.js";

/** They run at the same time, because they often wait. */
const PARTS = ["kubernetes", "kubernetes-sql", "prometheus", "walk", "compose", "memory", "archive", "files"];
/** The others take minutes. */
const QUICK_PARTS = ["walk", "archive", "files"];
const USAGE = `npm run test:release -- [--quick] [PART...]

Runs these parts, or only the given ones: ${PARTS.join(", ")}

Options:
  --quick   unless parts are given, run only these: ${QUICK_PARTS.join(", ")}`;
const ALONE = ["--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"];
/** A part does not wait for the processes that it has left: they end with it, because it is their namespace's first. */
const OPTIONS = ["--test-reporter=spec", "--test-force-exit"];
/** Then a part that hangs is ended, so that its output is shown. */
const LIMIT = ["--foreground", "--signal=KILL", "600"];
const PREPARE = 'ip link set lo up && mount -t tmpfs tmpfs /run && exec "$@"';

helpIfAsked(USAGE);
const args = process.argv.slice(2);
const given = args.filter((word) => word !== "--quick");
const usual = args.includes("--quick") ? QUICK_PARTS : PARTS;
const parts = given.length > 0 ? given : usual;
const unknown = parts.find((part) => !PARTS.includes(part));
if (unknown !== undefined || process.getuid?.() !== 0) {
  const problem = unknown === undefined ? "these tests need root on Linux" : `there is no part ${unknown}`;
  console.error(`Error: ${problem}\nUsage: ${USAGE}`);
  process.exit(2);
}

// These may download, which the parts cannot.
if (parts.includes("walk")) for (const name of ["etcd", "etcdctl"] as const) etcdProgram(name);
const release = process.env.TEST_RELEASE_DIR ?? scratchFolder();
if (process.env.TEST_RELEASE_DIR === undefined) {
  await start(process.execPath, [join(ROOT, "scripts/release.js"), release]).succeeded();
}
const unpacked = scratchFolder();
await start("sh", ["-c", 'tar -xzf "$0"/synod-*-linux-x64.tar.gz --strip-components=1', release], {
  cwd: unpacked,
}).succeeded();

await Promise.all(
  parts.map(async (part) => {
    const file = fileURLToPath(new URL(`${part}.js`, import.meta.url));
    const command = ["sh", "-c", PREPARE, "sh", process.execPath, ...OPTIONS, file];
    const env = { TEST_RELEASE_DIR: release, TEST_UNPACKED_DIR: unpacked };
    const isOnly = parts.length === 1;
    const running = start("timeout", [...LIMIT, "unshare", ...ALONE, ...command], {
      env,
      ...(isOnly && { onLine: console.log }),
    });
    if ((await running.ended) !== 0) process.exitCode = 1;
    if (!isOnly) console.log(`\n${part}:\n${running.output}`);
  }),
);
