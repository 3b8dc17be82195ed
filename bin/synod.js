#!/usr/bin/env node
// The program `synod`; `npm run build` bundles it from `dist/src/cli`.
import { existsSync } from "node:fs";

// Without a listener, this signal opens a debugger that any local user can reach. Operators send it to reopen logs.
process.on("SIGUSR1", () => {});

const main = new URL("../dist/program/main.js", import.meta.url);
if (existsSync(main)) {
  await import(main.href);
} else {
  console.error("synod is not built here: run `npm install` and `npm run build` in its folder first");
  process.exitCode = 1;
}
