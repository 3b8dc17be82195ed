// Listening on every address, and on Unix sockets.
import assert from "node:assert/strict";
import { linkSync, readFileSync, writeFileSync } from "node:fs";
import { createServer, type Server } from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { scratchFolder } from "../../../../test/support/scratch-folder.js";
import { listenAt } from "./listen.js";

test("0.0.0.0 includes IPv6 only if that is asked for", async (t) => {
  // Tests listen only on loopback.
  const server = createServer();
  const listen = t.mock.method(server, "listen", (_: object, done: () => void) => done());
  for (const host of ["0.0.0.0", "::", "::1"])
    await listenAt(server, { host, port: 1, isDualStack: true }, "clients");
  await listenAt(server, { host: "0.0.0.0", port: 1 }, "replicas");
  assert.deepEqual(
    listen.mock.calls.map((call) => call.arguments[0]),
    [{ port: 1 }, { port: 1 }, { host: "::1", port: 1 }, { host: "0.0.0.0", port: 1 }],
  );
});

test("an abandoned socket is replaced, but neither one in use nor another file", async (t) => {
  const folder = scratchFolder();
  const listen = async (name: string): Promise<Server> => {
    const server = createServer((socket) => socket.destroy());
    t.after(() => server.close());
    await listenAt(server, { host: "", port: 0, path: join(folder, name) }, "clients");
    return server;
  };
  const first = await listen("first");
  await assert.rejects(listen("first"), /first \(EADDRINUSE\): another process listens there, or/);
  linkSync(join(folder, "first"), join(folder, "left"));
  first.close();
  await listen("left");
  writeFileSync(join(folder, "file"), "data");
  await assert.rejects(listen("file"), /EADDRINUSE/);
  assert.equal(readFileSync(join(folder, "file"), "utf8"), "data");
  await assert.rejects(listen("missing/socket"), /its directory must exist/);
});
