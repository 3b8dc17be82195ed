// Settings of `synod sql serve` that would not do what they seem to.
import assert from "node:assert/strict";
import { test } from "node:test";
import { planServer } from "./plan.js";

function planOf(flags: Record<string, string>, environment: Record<string, string> = {}) {
  return planServer(
    new Map(Object.entries(flags).map(([name, text]) => [name, { text, source: `--${name}` }])),
    environment,
  );
}

test("no setting for a cluster or for TLS is ignored", () => {
  assert.throws(() => planOf({ "peer-secret": "0123456789abcdef" }), /--peer-secret needs --discover/);
  assert.throws(() => planOf({ discover: "db", "cluster-size": "3" }), /--peer-secret-file/);
  assert.throws(() => planOf({ "cert-file": "a.crt" }), /would not be used/);
  assert.throws(() => planOf({ "listen-client-urls": "https://localhost:1" }), /needs --cert-file/);
  assert.throws(() => planOf({ "advertise-client-urls": "http://0.0.0.0:1" }), /cannot connect/);
  for (const name of ["SYNOD_INITIAL_CLUSTER", "SYNOD_TRUSTED_CA_FILE"])
    assert.throws(() => planOf({}, { [name]: "a" }), /unset it/);
});

test("durations need a unit, and a misspelled variable gets a warning", () => {
  assert.equal(planOf({ "statement-timeout": "2m" }).database.statementTimeoutMs, 120_000);
  assert.throws(() => planOf({ "statement-timeout": "30" }), /such as 30s/);
  assert.match(planOf({}, { SYNOD_DATADIR: "a" }).warnings.join(), /did you mean SYNOD_DATA_DIR/);
});
