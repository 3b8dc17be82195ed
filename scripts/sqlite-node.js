// Node.js 20 has no `node:sqlite`. What needs it then runs on a newer Node.js, which is installed from npm once.
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

const VERSION = "24.24.0";
const PACKAGE = `node-linux-${process.arch}`;
const FOLDER = fileURLToPath(new URL(`../node_modules/.cache/${PACKAGE}-${VERSION}`, import.meta.url));

export const HAS_SQLITE = process.getBuiltinModule("node:sqlite") !== undefined;

function install() {
  console.error(`installing Node.js ${VERSION} into ${FOLDER}, for the tests that need node:sqlite`);
  mkdirSync(dirname(FOLDER), { recursive: true });
  const unfinished = mkdtempSync(`${FOLDER}-`);
  const options = ["--no-save", "--no-audit", "--no-fund", "--ignore-scripts", "--prefix", unfinished];
  const { status } = spawnSync("npm", ["install", ...options, `${PACKAGE}@${VERSION}`], {
    stdio: ["ignore", "ignore", "inherit"],
  });
  // Another run may have been faster.
  if (status === 0 && !existsSync(FOLDER)) renameSync(join(unfinished, "node_modules", PACKAGE), FOLDER);
  rmSync(unfinished, { recursive: true });
}

/** Returns the folder with its program `node`, or null if it cannot be installed. */
export function installNewerNode() {
  if (!existsSync(FOLDER) && process.platform === "linux") install();
  return existsSync(FOLDER) ? join(FOLDER, "bin") : null;
}

/** Resolves with the exit status. The programs that it starts find the same Node.js. */
export async function runOnNewerNode(args) {
  const bin = installNewerNode();
  if (bin === null) {
    console.error("this needs node:sqlite, and no newer Node.js could be installed: run it with Node.js 24");
    return 2;
  }
  const env = { ...process.env, PATH: `${bin}${delimiter}${process.env.PATH}` };
  const child = spawn(join(bin, "node"), args, { stdio: "inherit", env });
  for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => child.kill(signal));
  const [status] = await once(child, "exit");
  return status ?? 1;
}
