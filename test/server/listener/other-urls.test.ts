// The URLs that serve clients everything but gRPC, and a Unix socket among them.
import assert from "node:assert/strict";
import { once } from "node:events";
import { connect as connectHttp2 } from "node:http2";
import { connect } from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { run } from "../../support/member-cluster.js";
import { scratchFolder } from "../../support/scratch-folder.js";

test("a URL for HTTP serves the gateway, but not gRPC, also on a Unix socket", async (t) => {
  const path = join(scratchFolder(), "socket");
  await run(t, { listenHttpUrls: [{ host: "", port: 0, path, isSecure: false }] });
  const session = connectHttp2("http://localhost", { createConnection: () => connect({ path }) });
  const post = async (route: string, type: string, body: string | Buffer) => {
    const stream = session.request({
      ":method": "POST",
      ":path": route,
      "content-type": type,
      te: "trailers",
    });
    const [headers] = await once(stream.end(body).resume(), "response");
    return headers;
  };
  try {
    assert.equal((await post("/v3/kv/range", "application/json", '{"key":"aw=="}'))[":status"], 200);
    const grpc = await post("/etcdserverpb.KV/Range", "application/grpc", Buffer.alloc(5));
    assert.equal(grpc["grpc-status"], "12");
  } finally {
    session.close();
  }
});

test("beside a URL for HTTP, the client URLs serve only gRPC, and say so", async (t) => {
  const listenHttpUrls = [{ host: "127.0.0.1", port: 0, isSecure: false }];
  const { address } = await run(t, { listenHttpUrls });
  const session = connectHttp2(`http://${address}`);
  try {
    for (const path of ["/health", "/v3/kv/range"]) {
      const answer = await fetch(`http://${address}${path}`, { method: "POST" });
      assert.match(await answer.text(), /serves only gRPC; use one of --listen-client-http-urls/);
      const stream = session.request({ ":method": "POST", ":path": path }).end();
      assert.match((await stream.toArray()).join(""), /serves only gRPC/);
    }
  } finally {
    session.close();
  }
});
