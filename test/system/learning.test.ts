// Does what docs/learning.md tells its readers: writes its files, runs its commands, and compares their output with the
// page. `UPDATE=1 npm test` rewrites the output; `…` matches anything, and is kept.

import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { MUTANTS } from "../../verify/mutants/mutants.js";
import { plant } from "../../verify/mutants/plant.js";
import { ROOT } from "../support/checkout.js";
import { scratchFolder } from "../support/scratch-folder.js";

const PAGE = join(ROOT, "docs/learning.md");
const page = readFileSync(PAGE, "utf8");
const { scripts } = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8")) as {
  scripts: Record<string, string>;
};

/** For each code block its language, the rest of its first line, and its text. */
const blocks = [...page.matchAll(/^```(\w+) ?(.*)\n([\s\S]*?)^```$/gm)].map(([, language, more, text]) => ({
  language: language!,
  more: more!,
  text: text!,
}));

/** The program that a script in package.json starts: `exec node scripts/run.js FILE`. */
function programOf(script: string): string {
  const [, file] = /^exec node scripts\/run\.js (\S+)$/.exec(scripts[script] ?? "") ?? [];
  assert.ok(file !== undefined, `the script ${script} runs a program`);
  return file;
}

/** Returns the output of `command`. `bug`: the bug that the reader is asked to plant. */
function outputOf(command: string, folder: string, bug: string): string {
  const [, script, args] = /^npm run (\w+) --silent -- (.*)$/.exec(command) ?? [];
  if (script === undefined) {
    const [program, ...rest] = command.split(" ");
    assert.equal(program, "node");
    return execFileSync(process.execPath, rest, { cwd: folder, encoding: "utf8" });
  }
  const planted = bug === "" ? null : plant(MUTANTS.find(({ name }) => name === bug)!);
  try {
    const path = join(planted?.directory ?? ROOT, programOf(script));
    const { status, stdout } = spawnSync(process.execPath, [path, ...args!.split(" ")], { encoding: "utf8" });
    assert.equal(status, planted === null ? 0 : 1, stdout);
    return stdout;
  } finally {
    planted?.remove();
  }
}

/** Matches `text` literally, except for `…`. */
function patternOf(text: string): RegExp {
  const parts = text.split("…").map((part) => part.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&"));
  return new RegExp(`^${parts.join("[^]*?")}$`);
}

describe("docs/learning.md", () => {
  const folder = scratchFolder();
  const printed = new Map<string, string>();

  before(() => {
    // In a clone, `synod` is the clone itself.
    mkdirSync(join(folder, "node_modules"));
    symlinkSync(ROOT, join(folder, "node_modules/synod"));
    for (const { language, text } of blocks) {
      if (language !== "js") continue;
      const [, name] = /^\/\/ ([\w-]+\.mjs)\n/.exec(text) ?? [];
      assert.ok(name !== undefined, `a file says its name first: ${text.slice(0, 80)}`);
      writeFileSync(join(folder, name), text);
    }
  });
  after(() => {
    rmSync(folder, { recursive: true, force: true });
    if (process.env.UPDATE !== "1") return;
    let updated = page;
    for (const [before, now] of printed) updated = updated.replace(before, () => now);
    writeFileSync(PAGE, updated);
  });

  for (const { language, more, text } of blocks) {
    if (language !== "console") continue;
    const [first, ...rest] = text.split("\n");
    const command = first!.replace(/^\$ /, "");
    test(`${command}${more === "" ? "" : `, with ${more} planted`}`, () => {
      const output = outputOf(command, folder, more);
      const expected = rest.join("\n");
      const heading = `\`\`\`console${more === "" ? "" : ` ${more}`}\n${first}\n`;
      if (process.env.UPDATE === "1" && !expected.includes("…")) {
        printed.set(`${heading}${expected}`, `${heading}${output}`);
      } else assert.match(output, patternOf(expected));
    });
  }

  test("every file is used", () => {
    for (const { language, text } of blocks) {
      if (language !== "js") continue;
      const name = /^\/\/ (\S+)/.exec(text)![1]!;
      assert.ok(page.includes(`$ node ${name}`) || page.includes(`from "./${name}"`), name);
    }
  });

  test("every function that it refers to is in the file that it names", () => {
    const links = [...page.matchAll(/\[`([#\w]+)` in (src\/[\w/.-]+)\]\(\.\.\/([^)]+)\)/g)];
    assert.ok(links.length > 10);
    for (const [, name, path, target] of links) {
      assert.equal(path, target);
      assert.match(
        readFileSync(join(ROOT, path!), "utf8"),
        new RegExp(`(?:^|\\s)${name}[(<]`),
        `${name} in ${path}`,
      );
    }
  });
});
