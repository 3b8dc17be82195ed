// A Unix socket among the URLs that serve clients everything but gRPC.
import assert from "node:assert/strict";
import { once } from "node:events";
import { connect as connectHttp2 } from "node:http2";
import { connect } from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { scratchFolder } from "../../../../test/support/scratch-folder.js";
import { run } from "../client-for-tests.js";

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
