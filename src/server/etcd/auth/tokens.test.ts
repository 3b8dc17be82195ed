// Which tokens a member remembers.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Access } from "../../kv/requests/authorize.js";
import { Accounts } from "../../kv/state/accounts.js";
import { type TokenFormat, Tokens } from "./tokens.js";

test("a token in use outlasts any number of later ones", async () => {
  let now = 0;
  const format: TokenFormat = {
    extensionMs: 100_000,
    sign: async ({ name }) => name,
    verify: async (name) => ({ name, revision: 1, expiresAt: 100_000 }),
    revisionOf: () => 1,
  };
  const tokens = new Tokens(format, { accounts: new Accounts() } as Access, { wallNow: () => now });
  for (const token of ["in use", "idle"]) await tokens.check(token);
  for (; now < 50_000; now += 1) {
    await tokens.check(`${now}`);
    assert.notEqual(tokens.known("in use"), null);
  }
  assert.equal(tokens.known("idle"), null);
});
