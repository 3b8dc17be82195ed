// Runs the examples of docs/etcd-server/client.md as one program, and compares the output with their comments.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { ROOT } from "../support/checkout.js";
import { blocksOf } from "../support/document-examples.js";

const execute = promisify(execFile);
const ENDPOINTS = /\["127\.0\.0\.1:2379".*?\]/;

/** The comments after `console.log(...);`, and those on their own lines. */
function expectedOf(program: string): string[] {
  return program.split("\n").flatMap((line) => {
    const [, printed, alone] = /^console\.log\(.*\); \/\/ (.*)$|^\/\/ (.*)$/.exec(line) ?? [];
    return printed ?? alone ?? [];
  });
}

/** Compiles the program as a user would, and runs it with these endpoints. */
export async function runDocument(endpoints: readonly string[]): Promise<void> {
  const program = blocksOf("docs/etcd-server/client.md", "ts").join("");
  assert.match(program, ENDPOINTS);
  const folder = mkdtempSync(join(tmpdir(), "synod-client-doc-"));
  try {
    writeFileSync(join(folder, "package.json"), '{ "type": "module" }\n');
    writeFileSync(join(folder, "example.ts"), program.replace(ENDPOINTS, JSON.stringify(endpoints)));
    mkdirSync(join(folder, "node_modules"));
    symlinkSync(ROOT, join(folder, "node_modules/synod"));
    const compiler = join(ROOT, "node_modules/typescript/bin/tsc");
    const types = ["--types", "node", "--typeRoots", join(ROOT, "node_modules/@types")];
    const settings = ["--strict", "--module", "nodenext", "--target", "es2022", ...types];
    await execute(process.execPath, [compiler, ...settings, "example.ts"], { cwd: folder });
    const { stdout } = await execute(process.execPath, ["example.js"], { cwd: folder });
    const lines = stdout.trimEnd().split("\n");
    assert.deepEqual(
      lines.map((line) => line.trimEnd()),
      expectedOf(program),
    );
  } finally {
    rmSync(folder, { recursive: true });
  }
}
