// What a long command shows of its progress, in a terminal and elsewhere.
import assert from "node:assert/strict";
import { test } from "node:test";
import { StageLine } from "./stage-line.js";

function shown(isTTY: boolean): string[] {
  const written: string[] = [];
  const line = new StageLine({ isTTY, write: (text) => written.push(text) });
  line.show({ text: "waiting" });
  line.show({ text: "waiting" });
  for (const percent of [0, 4, 50, 57, 100]) line.show({ text: "copying", percent });
  line.end();
  return written;
}

test("a terminal shows one line with a bar", () => {
  const lines = shown(true).map((text) => text.replace("\r\u001b[K", "<"));
  assert.deepEqual([lines[0], lines.at(-1)], ["<waiting", "<"]);
  assert.equal(lines[4], `<copying [${"#".repeat(15)}${"-".repeat(15)}] 50%`);
});

test("elsewhere, there is a line for each change", () => {
  assert.deepEqual(shown(false), ["waiting\n", "copying 0%\n", "copying 50%\n", "copying 100%\n"]);
});
