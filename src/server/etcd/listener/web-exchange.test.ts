// Responses over HTTP/1.1 to a client that does not read them.
import assert from "node:assert/strict";
import { createServer } from "node:http";
import { type AddressInfo, connect } from "node:net";
import { test } from "node:test";
import { Http1Exchange } from "./web-exchange.js";

test("a client that does not take what it is sent is disconnected", async (t) => {
  let written = 0;
  const gone = new Promise<void>((resolve, reject) => {
    const server = createServer((request, response) => {
      const exchange = new Http1Exchange(request, response, 50);
      exchange.onGone = resolve;
      const writeAll = async (): Promise<void> => {
        exchange.begin(200, {});
        for (; !exchange.isGone; written += 1) await exchange.write("x".repeat(1_000_000));
      };
      writeAll().catch(reject);
    });
    server.listen(0, "127.0.0.1", () => {
      const { port } = server.address() as AddressInfo;
      const socket = connect(port, "127.0.0.1", () => socket.write("GET / HTTP/1.1\r\nhost: a\r\n\r\n"));
      socket.on("error", () => {});
      t.after(() => {
        socket.destroy();
        server.close();
      });
    });
  });
  await gone;
  assert.ok(written > 0);
});
