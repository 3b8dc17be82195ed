// The readiness probe of `synod sql serve` fails behind the upgrade gate, where `ready()` resolves.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { answerRoute, type Served } from "./routes.js";

test("/readyz fails for as long as the replica waits for an upgrade, and tells a monitor why", async (t) => {
  let status: object = { waitsForUpgrade: true, alarms: ["replica 3 is missing"] };
  const served = { database: { ready: async () => {}, status: () => status } } as unknown as Served;
  const server = createServer((request, response) => answerRoute(served, "monitor", request, response));
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  const probe = async () => {
    const response = await fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}/readyz`);
    return `${response.status} ${await response.text()}`;
  };
  assert.equal(await probe(), "503 replica 3 is missing\n");
  status = { alarms: [] };
  assert.equal(await probe(), "200 ready\n");
});
