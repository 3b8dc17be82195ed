// The settings for tokens and passwords, and their errors.
import assert from "node:assert/strict";
import { test } from "node:test";
import { planServe } from "./serve-plan.js";
import type { SettingName } from "./settings.js";

const planOf = (name: SettingName, text: string) =>
  planServe(new Map([[name, { text, source: `--${name}` }]])).auth;

test("settings for etcd take effect", () => {
  assert.equal(planOf("bcrypt-cost", "12").bcryptCost, 12);
  assert.equal(planOf("auth-token-ttl", "7").tokenTtlMs, 7_000);
  assert.deepEqual(planOf("auth-token", "jwt,pub-key=a.pub,priv-key=a,sign-method=RS512,ttl=10m").jwt, {
    source: "--auth-token",
    method: "RS512",
    privateKey: "a",
    publicKey: "a.pub",
    ttlMs: 600_000,
  });
});

test("an error names the setting and what it takes", () => {
  const cases: readonly (readonly [SettingName, string, RegExp])[] = [
    ["bcrypt-cost", "3", /--bcrypt-cost must be a whole number from 4 to 31/],
    ["auth-token-ttl", "5m", /--auth-token-ttl must be a whole number/],
    ["auth-token", "other", /must be simple or jwt/],
    ["auth-token", "jwt,priv-key=a,sign-method=none", /needs a sign-method/],
    ["auth-token", "jwt,sign-method=RS256", /needs priv-key=FILE or pub-key=FILE/],
    ["auth-token", "jwt,key=a", /cannot use "key"/],
    ["auth-token", "jwt,sign-method=RS256,priv-key=a,ttl=5", /ttl must be a duration/],
  ];
  for (const [name, text, message] of cases) assert.throws(() => planOf(name, text), message);
});
