// The entry point of `bin/synod.js`.
import { readFileSync } from "node:fs";
import { exactArguments } from "./etcd/client/standard-input.js";
import { runProgram } from "./program.js";

const given = process.argv.slice(2);
const args =
  process.platform === "linux" ? exactArguments(given, () => readFileSync("/proc/self/cmdline")) : given;
const isSql = args[0] === "sql";
const isServer = isSql
  ? args.includes("serve")
  : ["serve", "run", "dev", "playground"].includes(args[0] ?? "");

// If the reader of a pipe closes it early (`synod get --prefix a | head -1`), a client command has nothing left to do.
// A server continues, and the shell for SQL must end its transaction and say that its script has stopped.
process.stdout.on("error", (error: NodeJS.ErrnoException) => {
  if (!isServer && !isSql) process.exit(error.code === "EPIPE" ? 0 : 1);
});

const status = await runProgram(args);
// A server must exit even if a channel or socket is still open. A client must wait until its output is written.
if (isServer) process.exit(status);
process.exitCode = status;
