// What the readable log makes of text that another member has chosen.
import assert from "node:assert/strict";
import { test } from "node:test";
import { readableLog } from "./readable-log.js";

test("a name can neither act on the terminal nor begin a line", () => {
  const lines: string[] = [];
  const name = "a\u001b[2J\u009b\u202e\r\nb";
  const log = readableLog({ write: (line) => lines.push(line) }, false);
  log.write(JSON.stringify({ level: 30, time: 0, msg: `member ${name} has joined`, leader: name }));
  assert.match(lines.join(""), /^[ -~]*member a\\u001b\[2J\\u009b\\u202e\\r\\nb has joined[ -~]*\n$/);
});
