// The house rules: each check is shown to fail on a bad sample, then runs on every source of the project.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { readText } from "../support/checkout.js";
import { LAYOUT, PLATFORM_USES } from "./layers.js";
import { codeOf, importsOf, type SourceFile } from "./source-text.js";
import { readSources } from "./sources.js";
import {
  checkCitations,
  checkColumns,
  checkCycles,
  checkGlobals,
  checkImports,
  checkLeftovers,
  checkLineSaving,
  checkMessageTable,
  checkNames,
  checkOpening,
  checkProofs,
  checkPurity,
} from "./tidy-checks.js";

/** This file spells out what it looks for. */
const MAY_NAME_LEFTOVERS = ["test/house/tidy-checks.ts"];

const file = (path: string, ...lines: string[]): SourceFile => ({ path, text: `${lines.join("\n")}\n` });

/** Shows every finding on its own line. */
function assertNone(findings: readonly string[]): void {
  assert.equal(findings.join("\n"), "");
}

describe("tidy: how the checks fail", () => {
  test("blanking comments, strings and regular expressions keeps all lines", () => {
    const text = [
      "a; // b",
      ["'c' + `d $", "{e + `f $", "{g}`} h`"].join(""),
      "/* i",
      'j */ k = /l[/]"/.test(m) / n;',
    ].join("\n");
    const code = codeOf(text);
    assert.equal(code.length, text.length);
    assert.equal(code.split("\n").length, 4);
    assert.deepEqual(code.match(/[a-z]+/g), ["a", "e", "g", "k", "test", "m", "n"]);
  });

  test("imports are found in every form, and not in comments or strings", () => {
    const text = [
      'import a from "./a.js";',
      'import type { B } from "b";',
      'export * from "./c.js";',
      'const d = await import("d");',
      '// import e from "e";',
      'const f = `import f from "f";`;',
      'import "g";',
    ].join("\n");
    assert.deepEqual(
      importsOf(text).map(({ line, from }) => `${line} ${from}`),
      ["1 ./a.js", "2 b", "3 ./c.js", "4 d", "7 g"],
    );
  });

  test("imports that the layout does not allow", () => {
    const bad = (path: string, from: string): number =>
      checkImports([file(path, `import { a } from "${from}";`)], LAYOUT).length;
    assert.equal(
      bad("src/library/node/a.ts", "../../server/kv/machine.js"),
      1,
      "the library imports the server",
    );
    assert.equal(bad("src/client/a.ts", "../library/wire/a.js"), 1, "the client imports the library");
    assert.equal(
      bad("src/objects/a.ts", "../library/replica/replica.js"),
      1,
      "a product reaches into the engine",
    );
    assert.equal(bad("src/library/a.ts", "../transport/grpc/a.js"), 1, "the library imports gRPC");
    assert.equal(bad("src/cli/a.ts", "../../verify/sim/a.js"), 1, "a product imports the simulator");
    assert.equal(bad("src/base/a.ts", "../../test/a.js"), 1, "a product imports a test");
    assert.equal(bad("src/server/kv/a.ts", "../../library/wal/a.js"), 1, "the store imports the log");
    assert.equal(bad("src/cli/sql/a.ts", "../../server/etcd/a.js"), 1, "an SQL command imports the server");
    assert.equal(bad("src/cli/etcd/a.ts", "../sql/a.js"), 1, "an etcd command imports an SQL command");
    assert.equal(bad("src/cli/daemon/a.ts", "../../database/a.js"), 1, "shared code imports a product");
    assert.equal(bad("src/paxos/roles/a.ts", "../steps/a.js"), 1, "up within a folder");
    assert.equal(bad("src/paxos/roles/a.ts", "../paxos.js"), 1, "up to the entrance");
    assert.equal(bad("verify/sim/world/a.ts", "../runs/a.js"), 1, "up within the simulator");
    assert.equal(bad("verify/sim/world/a.ts", "../../../src/library/node/a.js"), 1, "pure imports impure");
    assert.equal(bad("src/paxos/paxos.ts", "node:fs"), 1, "pure imports a Node.js module");
    assert.equal(bad("src/library/node/a.ts", "lmdb"), 1, "a package outside its folder");
    assert.equal(bad("src/base/bytes.ts", "./assert"), 1, "an import without .js");
    assert.equal(bad("src/objects/node/a.ts", "../legacy/a.js"), 1, "old forms outside the assembly");
    assert.equal(bad("src/new/a.ts", "./b.js"), 1, "a new product");
    assert.equal(bad("src/paxos/new/a.ts", "./b.js"), 1, "a new part");
    assert.equal(bad("src/paxos/paxos.ts", "./steps/a.js"), 0);
    assert.equal(bad("src/library/node/a.ts", "node:fs"), 0);
    assert.equal(bad("src/server/kv/state/a.ts", "../../../base/bytes.js"), 0);
    assert.equal(bad("src/server/etcd/server.ts", "prom-client/build/src/x.js"), 0);
    assert.equal(bad("src/server/kv/a.test.ts", "../../library/wal/a.js"), 0, "tests may");
    assert.equal(bad("src/server/kv/requests/requests-for-tests.ts", "fast-check"), 0, "what tests use may");
  });

  test("imports that go up the ranks of src/paxos", () => {
    const bad = (path: string, from: string): number =>
      checkImports([file(`src/paxos/${path}`, `import { a } from "${from}";`)], LAYOUT).length;
    assert.equal(bad("steps/a.ts", "../extensions/leases/steps.js"), 1, "Paxos calls an extension's step");
    assert.equal(bad("steps/a.ts", "../extensions/damage/a-steps.js"), 1, "the same in a second file");
    assert.equal(bad("extensions/leases/hooks.ts", "../../steps/a.js"), 1, "a hook calls back");
    assert.equal(bad("extensions/leases/steps.ts", "../../turn.js"), 1, "an extension ends the turn");
    assert.equal(bad("state.ts", "./extensions/leases/hooks.js"), 1, "the state calls a hook");
    assert.equal(bad("extensions/leases/state.ts", "../../state.js"), 1, "a part knows the whole state");
    assert.equal(bad("terms/a.ts", "../roles/a.js"), 1, "a term knows a role");
    assert.equal(bad("steps/a.ts", "../extensions/leases/hooks.js"), 0);
    assert.equal(bad("extensions/leases/steps.ts", "../../steps/a.js"), 0);
    assert.equal(bad("extensions/leases/steps.ts", "../reads/steps.js"), 0);
    assert.equal(bad("roles/a.ts", "../extensions/forwarding/a.js"), 0);
  });

  test("import cycles", () => {
    const a = file("src/base/a.ts", 'import { b } from "./b.js";');
    const b = file("src/base/b.ts", 'import { c } from "./c.js";');
    const c = file("src/base/c.ts", 'import { a } from "./a.js";');
    assert.equal(checkCycles([a, b, c]).length, 1);
    assert.match(
      checkCycles([a, b, c])[0]!,
      /a\.ts > src\/base\/b\.ts > src\/base\/c\.ts > src\/base\/a\.ts/,
    );
    assert.equal(checkCycles([a, b]).length, 0);
  });

  test("clocks, randomness, timers and the platform in pure folders", () => {
    const bad = (path: string, line: string): number => checkPurity([file(path, line)], LAYOUT, {}).length;
    for (const word of ["Date.now()", "new Date()", "Math.random()", "setTimeout(f)", "Buffer.from(x)"]) {
      assert.equal(bad("src/server/kv/a.ts", `const x = ${word};`), 1, word);
    }
    for (const word of ["process.exit(1)", "console.log(x)", "new TextEncoder()", "performance.now()"]) {
      assert.equal(bad("src/library/wal/a.ts", `f(${word});`), 1, word);
    }
    assert.equal(bad("src/library/node/a.ts", "const x = Date.now();"), 0);
    assert.equal(bad("src/server/kv/a.ts", "const x = this.clock.process; // Date.now()"), 0);
    assert.equal(bad("src/server/kv/a.test.ts", "const x = Date.now();"), 0);
    const used = file("src/server/kv/a.ts", "f(globalThis);");
    assert.equal(checkPurity([used], LAYOUT, { "src/server/kv/a.ts globalThis": "why" }).length, 0);
  });

  test("globals that the application may replace", () => {
    const bad = (...lines: string[]): number => checkGlobals([file("src/database/a.ts", ...lines)]).length;
    const real = 'import { setTimeout } from "../runtime/timers.js";';
    for (const line of [
      "setImmediate(f);",
      "globalThis.setTimeout(f, 1);",
      "process.nextTick(f);",
      "performance.now();",
      "class A extends Response {}",
      'import { scheduler } from "node:timers/promises";',
    ])
      assert.equal(bad(real, line), 1, line);
    assert.equal(bad(real, "setTimeout(f, 1);"), 0);
    assert.equal(bad("socket.setTimeout(1);"), 0);
  });

  test("waiting in src/paxos/", () => {
    const bad = (path: string, line: string): number => checkPurity([file(path, line)], LAYOUT, {}).length;
    assert.equal(bad("src/paxos/a.ts", "async function f() {}"), 1);
    assert.equal(bad("src/paxos/a.ts", "const x: Promise<void> = y;"), 1);
    assert.equal(bad("src/paxos/a.ts", "const x: PromiseMessage = promise;"), 0);
    assert.equal(bad("src/library/wal/a.ts", "const x: Promise<void> = y;"), 0);
  });

  test("proofs of a sync created outside src/library/wal/", () => {
    const cast = "const proof = { turn: 1 } as Synced;";
    assert.equal(checkProofs([file("src/library/replica/a.ts", cast)]).length, 1);
    assert.equal(checkProofs([file("src/paxos/a.test.ts", cast)]).length, 1);
    assert.equal(checkProofs([file("verify/explore/proof.ts", cast)]).length, 0);
    assert.equal(checkProofs([file("src/library/wal/a.ts", cast)]).length, 0);
  });

  test("long lines", () => {
    const bad = (line: string): number => checkColumns([file("src/base/a.ts", line)]).length;
    assert.match(checkColumns([file("src/base/a.ts", "a".repeat(121))])[0]!, /121 columns/);
    assert.equal(bad(`a("${"b".repeat(120)}");`), 0);
    assert.equal(bad(`a("${"b".repeat(200)}");`), 1);
    assert.equal(bad(`// ${"b".repeat(120)}`), 1);
  });

  test("object literals that are spread only to save lines", () => {
    const bad = (...lines: string[]): number => checkLineSaving([file("src/base/a.ts", ...lines)]).length;
    assert.equal(bad("f({ ...{ a, b }, c });"), 1);
    assert.equal(bad("f({", "  c,", "  ...{ a: { b } }", "});"), 1);
    assert.equal(bad('f({ ...({ kind: "a" } as const), c });'), 1);
    assert.equal(bad("f({ ...(a && { a }), ...b });"), 0, "a condition");
    assert.equal(bad("f([...{ a: [1], b: [2] }[key]]);"), 0, "a table");
  });

  test("variables that share a statement only to save lines", () => {
    const bad = (...lines: string[]): number => checkLineSaving([file("src/base/a.ts", ...lines)]).length;
    assert.equal(bad("const [a, b] = [x, f(y, z)];"), 1);
    assert.equal(bad("export const [A, B] = [", '  "a",', '  "b",', "] as const;"), 1);
    assert.equal(bad("const [a, b]: [A[], () => B] = [[], f];"), 1);
    assert.equal(bad("for (let [i, sum] = [0, 0]; i < n; i += 1) f();"), 1);
    assert.equal(bad("f();", "[this.a, this.b] = [null, null];"), 1);
    assert.equal(bad("if (x) [a, b] = [b, a + b];"), 1);
    assert.equal(bad("[a, b] = [b, a];", "[c[i], c[j]] = [c[j]!, c[i]!];"), 0, "swaps");
    assert.equal(bad("const [a, b] = [x, y].map(f);"), 0, "the result of a call");
    assert.equal(bad("const [first, ...others] = [...set];"), 0, "an iterable");
    assert.equal(bad("rows[i] = [x, y];", "const pair: [A, B] = [x, y];"), 0, "no pattern");
    assert.equal(bad("const rows: { a: A }[] = [x, y];"), 0, "a type");
  });

  test("sources without an opening comment", () => {
    assert.equal(checkOpening([file("src/base/a.ts", 'import { b } from "./b.js";', "// late")]).length, 1);
    assert.equal(checkOpening([file("bin/a.js", "#!/usr/bin/env node", "// what it is")]).length, 0);
  });

  test("names that are not in kebab-case or say nothing", () => {
    assert.equal(checkNames([file("src/base/ringBuffer.ts")]).length, 1);
    assert.equal(checkNames([file("src/Base/ring.ts")]).length, 1);
    for (const name of ["utils.ts", "test-helpers.ts", "common.test.ts", "types.ts", "lock-manager.ts"]) {
      assert.equal(checkNames([file(`src/base/${name}`)]).length, 1, name);
    }
    assert.equal(
      checkNames([file("src/library/wal/disk-contract.ts"), file("src/base/crc32.test.ts")]).length,
      0,
    );
  });

  test("skipped tests, silenced checks and leftovers", () => {
    const bad = (line: string): number => checkLeftovers([file("src/base/a.test.ts", line)], []).length;
    for (const how of ["skip", "only", "todo"]) {
      assert.equal(bad(`test.${how}("x", f);`), 1, how);
      assert.equal(bad(`test("x", { ${how}: true }, f);`), 1, how);
    }
    assert.equal(bad("const x = y as any;"), 1);
    const comments = [
      ["TO", "DO"],
      ["FIX", "ME"],
      ["@ts-", "ignore"],
      ["biome-", "ignore"],
    ];
    for (const word of comments) assert.equal(bad(`// ${word.join("")}: later`), 1, word.join(""));
    assert.equal(bad('test("no test.skip here", f);'), 0);
  });

  test("messages without a row, and rows without a message", () => {
    const messages = 'interface A { readonly kind: "a" }\ninterface B { readonly kind: "b" }';
    const table = "## Messages\n| message |\n|---|\n| `a{x}` | 1 |\n| `c` | 2 |\n\n## Next\n| `d` |\n";
    assert.deepEqual(checkMessageTable(messages, table), [
      "docs/internals/protocol.md: no row for b",
      "docs/internals/protocol.md: no message is named c",
    ]);
  });

  test("cited rules and traps that no document defines", () => {
    const documents =
      '- <a id="a1"></a>**A1** x\n| S1 | <a id="s1"></a>y |\n### F1\n\nA9 and F9 are named, not defined.\n';
    const bad = (path: string, line: string): number => checkCitations([file(path, line)], documents).length;
    assert.equal(bad("src/base/a.ts", "// It never votes twice (A1, F1, S1)."), 0);
    assert.equal(bad("src/base/a.ts", "// It never votes twice (A9, F9)."), 2);
    assert.equal(bad("test/a.test.ts", 'test("F9: a late vote", f);'), 1);
    assert.equal(bad("test/a.test.ts", 'test("F9b: a late vote", f);'), 1);
    assert.equal(bad("test/scenarios/a.txt", "# S1, S9. A race."), 1);
    assert.equal(bad("src/base/a.ts", "const A9 = F9;"), 0, "a name in the code");
    assert.equal(bad("src/base/a.ts", 'f("%F9%A9", "node-F9");'), 0, "bytes");
    assert.equal(bad("src/base/a.ts", "// As design 2.10 says."), 1);
    assert.equal(bad("src/base/a.ts", "// Who leads stays (A1, 2.6)."), 1);
    assert.equal(bad("src/base/a.ts", '// "Paxos Made Simple", section 2.2; 2.5 T.'), 0);
  });
});

describe("tidy: this project", () => {
  const files = readSources();

  test("there is something to check", () => {
    assert.ok(files.some(({ path }) => path === "src/paxos/terms/message.ts"));
  });
  test("imports only go down, and packages stay in their folders", () =>
    assertNone(checkImports(files, LAYOUT)));
  test("no import cycles", () => assertNone(checkCycles(files)));
  test("pure folders are pure", () => assertNone(checkPurity(files, LAYOUT, PLATFORM_USES)));
  test("the application owns the globals", () => assertNone(checkGlobals(files)));
  test("proofs of a sync are created only in src/library/wal/", () => assertNone(checkProofs(files)));
  test("lines are short", () => assertNone(checkColumns(files)));
  test("no tricks save lines", () => assertNone(checkLineSaving(files)));
  test("every source opens with a comment", () => assertNone(checkOpening(files)));
  test("names are in kebab-case and say something", () => assertNone(checkNames(files)));
  test("nothing is skipped, silenced or left over", () => {
    assertNone(checkLeftovers(files, MAY_NAME_LEFTOVERS));
  });
  test("every message has its row in docs/internals/protocol.md", () => {
    const messages =
      readText("src/paxos/terms/message.ts") +
      readText("src/library/wire/peer-message.ts") +
      readText("src/library/wire/snapshot-messages.ts");
    assertNone(checkMessageTable(messages, readText("docs/internals/protocol.md")));
  });
  test("every rule and trap that is cited is defined in the manual", () => {
    // The bad samples above cite rules that do not exist.
    const others = files.filter(({ path }) => path !== "test/house/tidy.test.ts");
    const scenarios = readSources(/\.(?:txt|scenario|c|h)$/);
    assert.ok(scenarios.some(({ path }) => path.startsWith("test/scenarios/")));
    const documents = ["protocol", "shards", "traps", "database"]
      .map((name) => readText(`docs/internals/${name}.md`))
      .concat(readText("docs/learning.md"))
      .join("");
    assertNone(checkCitations([...others, ...scenarios], documents));
  });
  test("the lock files contain no download addresses", () => {
    for (const path of ["package-lock.json", "site/package-lock.json"])
      assert.doesNotMatch(readText(path), /"resolved": "http/, path);
  });
});
