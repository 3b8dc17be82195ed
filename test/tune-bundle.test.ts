// scripts/tune-bundle.js rewrites only what keeps its meaning.
import assert from "node:assert/strict";
import { test } from "node:test";

const { tuneBundle } = await import(new URL("../../scripts/tune-bundle.js", import.meta.url).href);
const tuned = (text: string): string => tuneBundle("bundle.js", text);

test("private names become properties, and texts and comments stay as they are", () => {
  assert.equal(
    tuned('class A { /* é 😀 #a */ #a = "#a"; static #b; #c(o) { return o?.#a + A.#b + /#a/; } }'),
    'class A { /* é 😀 #a */ $a = "#a"; static $b; $c(o) { return o?.$a + A.$b + /#a/; } }',
  );
});

test("a subclass keeps its private names, so that they do not collide with those of its base", () => {
  assert.equal(
    tuned("class A { #a; } class B extends A { #a; } class C { #a; }"),
    "class A { $a; } class B extends A { #a; } class C { $a; }",
  );
});

test("nested classes and classes that test for a private name are left alone", () => {
  for (const text of [
    "class A { #a; b() { return class { #c; d(o) { return o.#a; } }; } #e; }",
    "class A { #a; static has(o) { return #a in o; } }",
  ]) {
    assert.equal(tuned(text), text);
  }
});

test("top-level variables become constants unless they are assigned to", () => {
  assert.equal(tuned("var a = {}; a.b = 1; { var c = 1; }"), "const a = {}; a.b = 1; { var c = 1; }");
  const changes = ["a = 2", "a ??= 2", "a++", "[a] = b", "({ c: a } = b)", "for (a of b);", "for (a in b);"];
  for (const text of [
    "var a;",
    ...changes.map((change) => `var z = 0, a = 1; function f(b) { ${change} }`),
  ]) {
    assert.equal(tuned(text), text);
  }
});

test("a bundle that cannot be parsed fails the build", () => {
  assert.throws(() => tuned("var = 1"), /bundle\.js cannot be parsed/);
});
