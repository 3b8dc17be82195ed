// The examples of a document, so that tests run what readers copy.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "./checkout.js";

/** The code blocks in `language`, in order; of one section only if its heading is given. */
export function blocksOf(document: string, language: string, heading = ""): string[] {
  const text = readFileSync(join(ROOT, document), "utf8");
  const section = heading === "" ? text : text.split(`\n${heading}\n`)[1]!.split(/\n#+ (?=[A-Z].*\n\n)/)[0]!;
  const blocks = section.matchAll(new RegExp(`^\`\`\`${language}\\n(.*?)^\`\`\`$`, "gms"));
  return [...blocks].map((match) => match[1]!);
}

/** The TypeScript programs by file name, which is in the comment on their first line. */
export function programsOf(document: string): Map<string, string> {
  const programs = new Map<string, string>();
  for (const block of blocksOf(document, "ts")) {
    const name = /^\/\/ (\S+\.ts)\n/.exec(block)?.[1];
    if (name !== undefined) programs.set(name, block);
  }
  return programs;
}

/** Each line of `diff` that is taken out is followed by the one that replaces it. */
export function patched(program: string, diff: string): string {
  return [...diff.matchAll(/^-(.*)\n\+(.*)/gm)].reduce((text, [, old, changed]) => {
    assert.ok(text.includes(old!), old);
    return text.replace(old!, () => changed!);
  }, program);
}
