// Options are checked when a function is called: what is accepted, and what the errors say.
import assert from "node:assert/strict";
import { test } from "node:test";
import { checkKnown } from "./known-options.js";

const check = (options: unknown) => () => checkKnown("ready", options, ["signal", "timeout"]);

test("known options are accepted, and so is an object without any", () => {
  const { signal } = new AbortController();
  for (const options of [{}, { signal }, { signal, timeout: undefined }, Object.create(null)])
    check(options)();
});

test("an unknown option is named, with those that exist", () => {
  assert.throws(check({ signl: 1, timeout: 2 }), {
    name: "TypeError",
    message: 'ready has no option "signl": its options are signal, timeout',
  });
});

test("a value in place of the options is refused", () => {
  for (const options of [new AbortController().signal, null, 5, [], new Map()])
    assert.throws(check(options), /^TypeError: the options of ready must be an object such as \{ signal \}$/);
});
