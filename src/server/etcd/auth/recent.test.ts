// What the map of recent logins and tokens forgets.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Recent } from "./recent.js";

test("it forgets the oldest entries when there are too many, or their keys are too long", () => {
  const recent = new Recent<true>(3);
  const initials = (): string => [...recent.keys()].map((key) => key[0]).join("");
  for (const key of "abcad") recent.set(key, true);
  assert.equal(initials(), "cad");
  for (const letter of "ef") recent.set(letter.repeat(2000), true);
  assert.equal(initials(), "f");
  recent.delete("f".repeat(2000));
  for (const key of ["g".repeat(2000), "h", "i"]) recent.set(key, true);
  assert.equal(initials(), "ghi");
});
