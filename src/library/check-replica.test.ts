// What can be known of a replica without starting it: whether its options are valid, and its first readings.
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { freePort } from "../../test/support/free-port.js";
import { scratchFolder } from "../../test/support/scratch-folder.js";
import { checkReplica, firstReadings } from "./check-replica.js";
import { createReplica } from "./create-replica.js";
import { jsonMachine } from "./machine/json-machine.js";
import type { Platform } from "./node/platform.js";

const SECRET = "a secret that is long enough for these tests";

const basics = () => ({
  dataDir: join(scratchFolder(), "data"),
  machine: jsonMachine({ initial: {}, apply: () => null, query: () => null }),
  logger: { info() {}, warn() {}, error() {} },
});

test("checking uses neither the platform nor the data directory", () => {
  const platform = new Proxy({} as Platform, { get: (_, name) => assert.fail(`uses ${String(name)}`) });
  const options = { ...basics(), id: 1, members: { 1: "127.0.0.1:7001" }, secret: SECRET };
  assert.equal(firstReadings(checkReplica({ platform }, options)).status.role, "starting");
  assert.equal(existsSync(options.dataDir), false);
});

test("of several invalid options, the first in a fixed order is reported", () => {
  const valid = { ...basics(), id: 1, members: { 1: "127.0.0.1:7001" } };
  const invalid = Object.entries({ heartbeatMs: 0, priority: -1, backups: { to: "" }, metrics: {} });
  for (const [at, [name]] of invalid.entries()) {
    const options = { ...valid, ...Object.fromEntries(invalid.slice(at)) };
    assert.throws(() => checkReplica({}, options), { name: "TypeError", message: new RegExp(name) });
  }
});

type Addresses = readonly [string, string, string];

const PLACES = {
  "first members": ([a, b, c]: Addresses) => ({ id: 1, members: { 1: a, 2: b, 3: c } }),
  "names, a token and a witness": ([a, b, c]: Addresses) => ({
    id: 2,
    members: { 1: a, 2: b, 3: c },
    names: { 1: "a", 2: "b" },
    token: "shop",
    witness: 3,
  }),
  "quorums, a lease, a priority and URLs": ([a, b, c]: Addresses) => ({
    id: 3,
    members: { 1: a, 2: b, 3: c },
    quorums: { accept: 1 },
    leaderLease: { ms: 500 },
    priority: 7,
    clientUrls: ["http://127.0.0.1:8080"],
  }),
  backups: ([a]: Addresses) => ({ id: 1, members: { 1: a }, backups: { to: scratchFolder() } }),
  join: ([a, b]: Addresses) => ({ address: a, name: "a", join: [b] }),
  discover: ([a, b]: Addresses) => ({ address: a, discover: { hosts: [b], size: 3 }, secret: SECRET }),
};

for (const [name, placeAt] of Object.entries(PLACES)) {
  test(`the first readings are those of a replica that has just been created: ${name}`, async (t) => {
    const address = async () => `127.0.0.1:${await freePort()}`;
    const options = { ...basics(), ...placeAt([await address(), await address(), await address()]) };
    const expected = firstReadings(checkReplica({}, options));
    const replica = createReplica(options);
    t.after(() => replica.close());
    assert.deepEqual(
      { status: replica.status(), members: replica.members(), measurements: replica.measurements() },
      expected,
    );
  });
}
