// The syntax of `--command-env`.
import assert from "node:assert/strict";
import { test } from "node:test";
import { parseVariables } from "./variables-file.js";

const parse = (text: string, encoding: BufferEncoding = "utf8") =>
  Object.fromEntries(parseVariables(Buffer.from(text, encoding)).variables);

test("values are read as systemd reads them", () => {
  for (const [text, value] of [
    ["A=1", "1"],
    ["A=", ""],
    ["  A = a  b \t\n", "a  b"],
    ["A=x=y # not a comment", "x=y # not a comment"],
    ['A=$HOME `id` it\'s "so"', '$HOME `id` it\'s "so"'],
    ["A=a\\ \\\\\\ ", "a \\ "],
    ["A=one\\\ntwo", "onetwo"],
    ["A='a \\n \"b\"\nc '", 'a \\n "b"\nc '],
    ['A="a \\"b\\" \\$c \\\\ \\n \\\nd\ne"', 'a "b" $c \\ \\n d\ne'],
    ["A='a'\"b\"c", "abc"],
    ["# A=0\n; A=1\n\nA=2\nA=3\n  # end", "3"],
    ["A=grüße 🙂", "grüße 🙂"],
  ] as const)
    assert.deepEqual(parse(text), { A: value }, text);
});

test("files for a shell and from Windows work too", () => {
  const text = '\uFEFFexport A="1" # why\r\nexport=2\r\n\r\nB=3\r\n';
  for (const encoding of ["utf8", "utf16le"] as const)
    assert.deepEqual(parse(text, encoding), { A: "1", export: "2", B: "3" });
});

test("a name may have dots and hyphens, and begin with a digit", () => {
  assert.deepEqual(parse("discovery.type=1\nexport MY-KEY=2\nexport.to=3\n2FA=4"), {
    "discovery.type": "1",
    "MY-KEY": "2",
    "export.to": "3",
    "2FA": "4",
  });
});

test("a bad line is named, and not quoted", () => {
  for (const [text, pattern] of [
    ["A=1\nhunter2\n", /^line 2 is not NAME=value/],
    ["A: hunter2", /^line 1 is not/],
    ["MY KEY=hunter2", /^line 1 is not/],
    ["--password=hunter2", /^line 1 is not/],
    ["=hunter2", /^line 1 is not/],
    ["A='1\n2'\nB=\"hunter2\nC=3", /^line 3 has a quote that is never closed/],
    ["A=1\nB=hunter2\0", /^line 2 has a zero byte/],
    ["A=hunter2 \xfc", /not valid UTF-8/],
  ] as const)
    assert.throws(
      () => parse(text, "latin1"),
      ({ message }: Error) => pattern.test(message) && !message.includes("hunter2"),
      text,
    );
});

test("a long run of blanks takes no backtracking", () => {
  const blanks = " ".repeat(500_000);
  assert.equal(parse(`A=a${blanks}b${blanks}`).A, `a${blanks}b`);
});
