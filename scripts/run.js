// What the npm scripts start with: `run.js PROGRAM ARGUMENT...` installs and builds what is missing, then runs the
// program in this process, so that it gets the signals that npm passes on.
import { spawnSync } from "node:child_process";
import { resolve } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";

const prepare = fileURLToPath(new URL("prepare-tree.js", import.meta.url));
const { status, error } = spawnSync(process.execPath, [prepare], { stdio: "inherit" });
if (error) throw error;
if (status !== 0) process.exit(status ?? 1);

process.argv.splice(1, 2, resolve(process.argv[2]));
await import(pathToFileURL(process.argv[1]).href);
