// `with-sqlite.js PROGRAM ARGUMENT...` runs a program that needs SQLite: in this process if there is a driver, and
// otherwise on a newer Node.js.
import { resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { HAS_SQLITE, runOnNewerNode } from "./sqlite-node.js";

process.argv.splice(1, 2, resolve(process.argv[2]));
if (HAS_SQLITE || process.env.TEST_SQLITE_DRIVER !== undefined || process.argv.includes("--help"))
  await import(pathToFileURL(process.argv[1]).href);
else process.exitCode = await runOnNewerNode(process.argv.slice(1));
