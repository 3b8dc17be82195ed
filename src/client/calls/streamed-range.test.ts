// Tests scans whose pages are streams: servers that fail in the middle of one, and servers that have none.
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { type ScriptedServer, serveScript } from "../../../test/client/scripted-server.js";
import { decodeUtf8, encodeUtf8 } from "../../base/utf8.js";
import { GrpcCode } from "../../transport/grpc/codes.js";
import type { ServerCall } from "../../transport/grpc/server-call.js";
import { RangeRequest, RangeResponse, RangeStreamResponse } from "../../transport/proto/gen/rpc.js";
import { connect } from "../index.js";
import { LEARNER } from "./server-errors.js";

const KEYS = Array.from({ length: 250 }, (_, i) => `k${1000 + i}`);
const REVISION = 7;

/** Returns true if it takes over a stream, of which some keys have been sent. */
type Fault = (call: ServerCall, server: ScriptedServer, request: RangeRequest) => boolean;

/** Scans `KEYS` on two servers. Returns each page that was asked for: its method, first key and revision. */
async function scanWith(t: TestContext, fault: Fault): Promise<string[]> {
  const pages: string[] = [];
  const answer = async (call: ServerCall, name: string, server: ScriptedServer, bytes: Uint8Array) => {
    const request = RangeRequest.decode(bytes);
    const rest = KEYS.filter((key) => key >= decodeUtf8(request.key)!);
    const kvs = rest.slice(0, request.limit).map((key) => ({ key: encodeUtf8(key) }));
    const end = { header: { revision: REVISION }, more: rest.length > kvs.length };
    if (!request.countOnly) pages.push(`${name} ${rest[0]} ${request.revision}`);
    if (name === "Range")
      return call.reply(RangeResponse.encode(RangeResponse.fromPartial({ ...end, kvs })).finish());
    const send = (rangeResponse: object) =>
      call.send(RangeStreamResponse.encode(RangeStreamResponse.fromPartial({ rangeResponse })).finish());
    await send({ kvs: kvs.slice(0, 10) });
    if (fault(call, server, request)) return;
    await send({ ...end, kvs: kvs.slice(10) });
    call.end();
  };
  const serve = () => serveScript(t, (...call) => void answer(...call));
  const servers = [await serve(), await serve()];
  const client = connect({ endpoints: servers.map(({ endpoint }) => endpoint) });
  t.after(() => client.close());
  const scan = client.scan({ prefix: "k" });
  const keys: string[] = [];
  for await (const { key } of scan) keys.push(key);
  assert.deepEqual([keys, scan.revision], [KEYS, REVISION]);
  return pages;
}

for (const failure of ["disconnect", "pause"] as const) {
  test(`a scan asks another server for the page that was cut off by a ${failure}`, async (t) => {
    let hasFailed = false;
    const pages = await scanWith(t, (_, server, { revision }) => {
      if (hasFailed || revision === 0) return false;
      hasFailed = true;
      server[failure]();
      return true;
    });
    assert.deepEqual(pages, ["RangeStream k1000 0", "RangeStream k1100 7", "RangeStream k1100 7"]);
  });
}

test("a scan uses Range on a connection whose server has refused RangeStream", async (t) => {
  const refusals = [
    [GrpcCode.unimplemented, "unknown method RangeStream"],
    [GrpcCode.failedPrecondition, LEARNER],
  ] as const;
  for (const [code, text] of refusals) {
    const pages = await scanWith(t, (call) => {
      call.fail(code, text);
      return true;
    });
    assert.deepEqual(pages, ["RangeStream k1000 0", "Range k1000 0", "Range k1100 7"]);
  }
});
