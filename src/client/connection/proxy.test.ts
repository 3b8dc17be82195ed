// When client commands use a proxy, and what they send to it.
import assert from "node:assert/strict";
import { createServer } from "node:http";
import { connect } from "node:net";
import { test } from "node:test";
import { serveCalls } from "../../transport/sockets/calls-for-tests.js";
import { connectGrpc } from "../../transport/sockets/grpc-channel.js";
import { type Environment, proxyFor } from "./proxy.js";
import { connectThrough } from "./proxy-connection.js";

const PROXY = "http://proxy:3128";
const used = (host: string, environment: Environment) => proxyFor({ host, port: 2379 }, environment)?.host;

test("connections to this machine use no proxy", () => {
  const environment = { https_proxy: PROXY, HTTPS_PROXY: PROXY, grpc_proxy: PROXY, http_proxy: PROXY };
  for (const host of ["localhost", "LocalHost", "127.0.0.1", "127.8.9.10", "::1"]) {
    assert.equal(used(host, environment), undefined, host);
  }
  for (const host of ["127.0.0.1.example.org", "localhost.example.org", "10.0.0.1", "::2"]) {
    assert.equal(used(host, environment), "proxy:3128", host);
  }
});

test("connections to other hosts use the proxy for https, not the one for http", () => {
  assert.equal(used("db", { https_proxy: PROXY }), "proxy:3128");
  assert.equal(used("db", { HTTPS_PROXY: "proxy:3128", http_proxy: "http://other" }), "proxy:3128");
  for (const name of ["http_proxy", "HTTP_PROXY", "all_proxy", "ALL_PROXY"]) {
    assert.equal(used("db", { [name]: PROXY }), undefined, name);
  }
  assert.throws(
    () => used("db", { https_proxy: "http://a b" }),
    /the proxy "http:\/\/a b" is not a valid URL/,
  );
});

test("no_proxy can contain hosts, domains, addresses and networks", () => {
  const isExcepted = (host: string, no_proxy: string) =>
    used(host, { https_proxy: PROXY, no_proxy }) === undefined;
  for (const [host, list] of [
    ["db", "web, db"],
    ["a.example.org", ".example.org"],
    ["a.example.org", "EXAMPLE.org"],
    ["10.1.2.3", "10.0.0.0/8"],
    ["10.1.2.3", "10.1.2.3"],
    ["fd00::7", "fd00::/8"],
    ["anything", "*"],
  ]) {
    assert.ok(isExcepted(host!, list!), `${host} in ${list}`);
  }
  for (const [host, list] of [
    ["notexample.org", "example.org"],
    ["11.1.2.3", "10.0.0.0/8"],
    ["11.1.2.3", "10.0.0.0/99"],
    ["db", ""],
  ]) {
    assert.ok(!isExcepted(host!, list!), `${host} not in ${list}`);
  }
});

test("the proxy receives the target and the credentials", async (t) => {
  const { port } = await serveCalls(t);
  const asked: (string | undefined)[] = [];
  const proxy = createServer((_, response) => response.writeHead(400).end());
  proxy.on("connect", (request, socket) => {
    asked.push(request.url, request.headers["proxy-authorization"]);
    if (request.url !== "db.example:2379") {
      socket.end("HTTP/1.1 403 Forbidden\r\n\r\n");
      return;
    }
    const server = connect(port, "127.0.0.1", () => {
      socket.write("HTTP/1.1 200 OK\r\n\r\n");
      server.pipe(socket).pipe(server);
    });
    socket.on("error", () => server.destroy());
  });
  await new Promise<void>((resolve) => proxy.listen(0, "127.0.0.1", resolve));
  t.after(() => proxy.close());
  const url = new URL(`http://me:p%40ss@127.0.0.1:${(proxy.address() as { port: number }).port}`);
  const socket = await connectThrough(url, { host: "db.example", port: 2379 }, 20_000);
  const channel = await connectGrpc(socket, {
    authority: "db.example:2379",
    timeoutMs: 20_000,
    userAgent: "test",
  });
  assert.deepEqual(await channel.client.unary("/t.T/Echo", Uint8Array.of(1, 2)), Uint8Array.of(1, 2));
  channel.close();
  assert.deepEqual(asked, ["db.example:2379", `Basic ${Buffer.from("me:p@ss").toString("base64")}`]);
  await assert.rejects(
    connectThrough(url, { host: "::9", port: 1 }, 20_000),
    /refused the connection with status 403/,
  );
  assert.equal(asked[2], "[::9]:1");
});
