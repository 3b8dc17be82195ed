// Which values of `--command-env` get a warning. The tables have what dotenv 18.0.10 and `env_file` of Docker Compose
// 5.5.1 have read, where SET was "set".
import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { type ParsedVariables, parseVariables } from "./variables-file.js";

/** A file, and its value of A for each reader. Null means that Compose refuses the file. */
type Readings = readonly [file: string, here: string, dotenv: string, compose: string | null];

/** Each row ends with its warning, and the files that follow its advice. */
const WARNED: readonly (readonly [...Readings, warning: RegExp, ...corrected: string[]])[] = [
  ["A=b # note", "b # note", "b", "b", /# that is part/, "# note\nA=b", "A='b # note'"],
  ["A= # note", "# note", "", "# note", /# that is part/, "# note\nA="],
  ["A=b\t# $SET", "b\t# $SET", "b", "b\t# set", /# that is part/, "# $SET\nA=b"],
  ["A=b# note", "b# note", "b", "b# note", /# that is part/, "A='b# note'"],
  ['A="b"#note', "b#note", "b", "b", /# right after/, 'A="b" #note', "A='b#note'"],
  ["A=CORP\\svc", "CORPsvc", "CORP\\svc", "CORP\\svc", /dropped here.* single quotes/, "A='CORP\\svc'"],
  ["A=\\\\host", "\\host", "\\\\host", "\\\\host", /dropped here.* single quotes/, "A='\\\\host'"],
  ["A=it's\\x", "it'sx", "it's\\x", "it's\\x", /dropped here.* double quotes/, 'A="it\'s\\\\x"'],
  ["A=C:\\\nB=2", "C:B=2", "C:\\", "C:\\", /joins the next line/, "A='C:\\'\nB=2"],
  ["A=C:\\\n", "C:", "C:\\", "C:\\", /joins the next line/, 'A="C:\\\\"\n'],
  ['A="a\\\nb"', "ab", "a\\\nb", "a\\\nb", /dropped here with the line break/, 'A="ab"', 'A="a\\\\\nb"'],
  ['A="a\\nb"', "a\\nb", "a\nb", "a\nb", /a line break for/, 'A="a\nb"', 'A="a\\\\nb"'],
  ['A="a\\rb"', "a\\rb", "a\rb", "a\rb", /a carriage return for/, 'A="a\\\\rb"'],
  ['A="a\\tb"', "a\\tb", "a\\tb", "a\tb", /a tab for/, 'A="a\tb"', 'A="a\\\\tb"'],
  ['A="a\\`b"', "a`b", "a\\`b", "a\\`b", /before a backtick/, 'A="a`b"', 'A="a\\\\`b"'],
  ['A="{"a":1}"', '{a":1}"', '{"a":1}', null, /after a closing quote/, "A='{\"a\":1}'"],
  ["A='it\\'s'", "it\\s'", "it\\'s", "it's", /after a closing quote.* double quotes/, 'A="it\'s"'],
  ["A='a' 'b'", "ab", "a' 'b", null, /after a closing quote/, "A='a b'"],
  ["A=b\u00a0", "b\u00a0", "b", "b", /invisible/, "A=b", "A='b\u00a0'"],
  ["A=`a b`", "`a b`", "a b", "`a b`", /backticks/, "A='a b'", "A='`a b`'"],
  ["A=$SET/x", "$SET/x", "$SET/x", "set/x", /would expand/, "A=set/x", "A='$SET/x'"],
  [`A="\${SET}"`, `\${SET}`, `\${SET}`, "set", /would expand/, `A='\${SET}'`],
  ["b=1\nA=$b", "$b", "$b", "1", /would expand/, "b=1\nA='$b'"],
  ["A=$$2b$$10", "$$2b$$10", "$$2b$$10", "$2b$10", /would expand/, "A='$2b$10'"],
];

const SILENT: readonly Readings[] = [
  ["A=a b", "a b", "a b", "a b"],
  ["A=it's", "it's", "it's", "it's"],
  ['A={"a":1}', '{"a":1}', '{"a":1}', '{"a":1}'],
  ["A=a ;b", "a ;b", "a ;b", "a ;b"],
  ['A="a # b" # note', "a # b", "a # b", "a # b"],
  ["A='a\\nb $SET'", "a\\nb $SET", "a\\nb $SET", "a\\nb $SET"],
  ['A="C:\\svc"', "C:\\svc", "C:\\svc", "C:\\svc"],
  ['A="a\nb"', "a\nb", "a\nb", "a\nb"],
  ["A=5$", "5$", "5$", "5$"],
  ["A=$(id)", "$(id)", "$(id)", "$(id)"],
  ["A=a`b`", "a`b`", "a`b`", "a`b`"],
  // From here on, one of the two reads another value.
  ["A=#fff", "#fff", "", "#fff"],
  ["A=http://host/#top", "http://host/#top", "http://host/", "http://host/#top"],
  ['A="a\\\\nb"', "a\\nb", "a\\\nb", "a\\nb"],
  ['A="\\"b\\""', '"b"', '\\"b\\"', '"b"'],
  ['A="\\$SET"', "$SET", "\\$SET", "$SET"],
  ["A=pa$word", "pa$word", "pa$word", "pa"],
  ["A=$2b$10$N9qo", "$2b$10$N9qo", "$2b$10$N9qo", "$2b$10"],
  ['A="C:\\bin"', "C:\\bin", "C:\\bin", "C:\bin"],
  ["A='C:\\'", "C:\\", "C:\\", null],
  ['A="a\r\nb"', "a\nb", "a\nb", "a\r\nb"],
];

function parse(file: string): ParsedVariables {
  return parseVariables(Buffer.from(file));
}

test("a value that Compose or dotenv reads differently stays, and gets one warning, whose advice ends it", () => {
  for (const [file, here, dotenv, compose, warning, ...corrected] of WARNED) {
    const { variables, warnings } = parse(file);
    assert.ok(dotenv !== here || compose !== here, file);
    assert.equal(variables.get("A"), here, file);
    assert.equal(warnings.length, 1, file);
    assert.match(warnings[0]!, warning, file);
    for (const each of corrected) assert.deepEqual(parse(each).warnings, [], each);
  }
});

test("a value gets no warning if Compose or dotenv agrees, and the other's reading is hardly ever meant", () => {
  for (const [file, here, dotenv, compose] of SILENT) {
    assert.ok(dotenv === here || compose === here, file);
    assert.deepEqual(parse(file), { variables: new Map([["A", here]]), warnings: [] }, file);
  }
});

test("the advised quotes give any value, without a warning", async () => {
  const unit = fc.constantFrom(..."\\'\"`$#{ \t\n\u00a0nrtAB");
  await fc.assert(
    fc.property(fc.string({ unit }), (value) => {
      const quoted = value.includes("'") ? `"${value.replace(/[\\"$]/g, "\\$&")}"` : `'${value}'`;
      assert.deepEqual(parse(`A=${quoted}\n`), { variables: new Map([["A", value]]), warnings: [] });
    }),
    { numRuns: 2000 },
  );
});

test("each problem is named with its line and variable, and without the value", () => {
  const { warnings } = parse(
    "A='1\r\n2'\r\n\r\nexport db.key=hunter2\\x$HUNTER2 # hunter2\r\nC=\"hunter2\n\\n\"",
  );
  assert.deepEqual(
    warnings.map((warning) => /^line \d+: \S+ has (?:a )?[^ ,]+/.exec(warning)?.[0]),
    [
      "line 4: db.key has a #",
      "line 4: db.key has a backslash",
      "line 4: db.key has a $",
      "line 5: C has \\n",
    ],
  );
  assert.doesNotMatch(warnings.join(), /hunter2/i);
});

test("a file gets a limited number of warnings", () => {
  const { warnings } = parse("A=b # note\n".repeat(50_000));
  assert.equal(warnings.length, 21);
  assert.match(warnings[20]!, /has 49980 more/);
});
