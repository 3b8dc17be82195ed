// scripts/prepare-tree.js in a small project of its own: it builds what has changed, only once, and leaves nothing
// outdated.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import {
  cpSync,
  existsSync,
  mkdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { before, describe, test } from "node:test";
import { ROOT } from "../support/checkout.js";
import { scratchFolder } from "../support/scratch-folder.js";

const project = scratchFolder();
const at = (path: string): string => join(project, path);

interface Run {
  readonly status: number | null;
  readonly text: string;
}

function prepare(env: Record<string, string> = {}): Promise<Run> {
  return new Promise((resolve, reject) => {
    const child = spawn(process.execPath, ["scripts/prepare-tree.js"], {
      cwd: project,
      env: { ...process.env, ...env },
    });
    let text = "";
    child.stdout.on("data", (chunk) => (text += chunk));
    child.stderr.on("data", (chunk) => (text += chunk));
    child.on("error", reject);
    child.on("close", (status) => resolve({ status, text }));
  });
}

before(() => {
  mkdirSync(at("src"));
  cpSync(join(ROOT, "scripts"), at("scripts"), { recursive: true });
  for (const path of ["package.json", "package-lock.json", "tsconfig.json"]) {
    cpSync(join(ROOT, path), at(path));
  }
  symlinkSync(join(ROOT, "node_modules"), at("node_modules"));
  writeFileSync(at("src/kept.ts"), "export const kept = 1;\n");
  writeFileSync(at("src/gone.ts"), "export const gone = 1;\n");
});

test("two that run at the same time build once, and a third has nothing to do", async () => {
  const both = await Promise.all([prepare(), prepare()]);
  for (const { status, text } of both) assert.equal(status, 0, text);
  assert.ok(existsSync(at("dist/src/kept.js")));
  const built = statSync(at("dist/src/kept.js")).mtimeMs;
  assert.equal((await prepare()).text, "");
  assert.equal(statSync(at("dist/src/kept.js")).mtimeMs, built);
  assert.ok(!existsSync(at(".prepare.lock")));
});

test("the output of a deleted source is removed", async () => {
  rmSync(at("src/gone.ts"));
  assert.equal((await prepare()).status, 0);
  assert.ok(!existsSync(at("dist/src/gone.js")));
  assert.ok(existsSync(at("dist/src/kept.js")));
});

test("a failing build reports it each time, and leaves no stamp and no lock", async () => {
  const stamp = readFileSync(at("dist/.built"), "utf8");
  writeFileSync(at("src/bad.ts"), 'export const bad: number = "one";\n');
  for (let i = 0; i < 2; i += 1) {
    const { status, text } = await prepare();
    assert.notEqual(status, 0);
    assert.match(text, /src\/bad\.ts/);
  }
  assert.equal(readFileSync(at("dist/.built"), "utf8"), stamp);
  assert.ok(!existsSync(at(".prepare.lock")));
  rmSync(at("src/bad.ts"));
  assert.equal((await prepare()).status, 0);
});

test("the lock of a process that died is taken over", async () => {
  writeFileSync(at(".prepare.lock"), "999999999\n");
  writeFileSync(at("src/kept.ts"), "export const kept = 22;\n");
  assert.equal((await prepare()).status, 0);
  assert.match(readFileSync(at("dist/src/kept.js"), "utf8"), /22/);
});

test("the lock file contains nothing specific to the npm that wrote it: no registry, no libc", async () => {
  const committed = readFileSync(at("package-lock.json"), "utf8");
  const lock = JSON.parse(committed) as { packages: Record<string, Record<string, unknown>> };
  const fromGit = { version: "1.0.0", resolved: "git+ssh://git@example.org/a/b.git#0123", optional: true };
  lock.packages["node_modules/b"] = fromGit;
  const expected = `${JSON.stringify(lock, null, 2)}\n`;
  Object.assign(lock.packages["node_modules/typescript"]!, {
    resolved: "https://registry.example.org/typescript/-/typescript-7.0.2.tgz",
    libc: ["glibc"],
  });
  writeFileSync(at("package-lock.json"), JSON.stringify(lock));
  assert.equal((await prepare()).status, 0);
  assert.equal(readFileSync(at("package-lock.json"), "utf8"), expected);
  writeFileSync(at("package-lock.json"), committed);
});

describe("when npm runs it after an installation", () => {
  const AS_NPM = { npm_lifecycle_event: "prepare" };

  test("it builds with what is there and installs nothing", async () => {
    const committed = readFileSync(at("package.json"), "utf8");
    writeFileSync(
      at("package.json"),
      committed.replace('"dependencies": {', '"dependencies": { "absent": "1.0.0",'),
    );
    writeFileSync(at("src/kept.ts"), "export const kept = 333;\n");
    const { status, text } = await prepare(AS_NPM);
    assert.equal(status, 0, text);
    assert.match(readFileSync(at("dist/src/kept.js"), "utf8"), /333/);
    writeFileSync(at("package.json"), committed);
  });

  test("without development dependencies it keeps an existing build, and says so if there is none", async () => {
    rmSync(at("node_modules"));
    writeFileSync(at("src/kept.ts"), "export const kept = 4444;\n");
    assert.deepEqual(await prepare(AS_NPM), { status: 0, text: "" });
    assert.match(readFileSync(at("dist/src/kept.js"), "utf8"), /333/);
    rmSync(at("dist"), { recursive: true });
    const { status, text } = await prepare(AS_NPM);
    assert.equal(status, 0);
    assert.match(text, /not built.*development dependencies/);
    symlinkSync(join(ROOT, "node_modules"), at("node_modules"));
  });
});
