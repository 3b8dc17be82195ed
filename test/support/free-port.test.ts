// Ports for tests.
import assert from "node:assert/strict";
import { test } from "node:test";
import { freePorts } from "./free-port.js";

test("a port is never handed out twice, even before its server starts", async () => {
  const ports = new Set<number>();
  for (let i = 0; i < 400; i += 1) {
    const port = await freePorts([0, 1]);
    ports.add(port).add(port + 1);
  }
  assert.equal(ports.size, 800);
});
