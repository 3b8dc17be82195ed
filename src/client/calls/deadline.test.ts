// Calls and their deadlines, on a clock that stands still unless the client waits.
import assert from "node:assert/strict";
import { test } from "node:test";
import { GrpcCode, GrpcError } from "../../transport/grpc/codes.js";
import type { GrpcChannel } from "../../transport/sockets/grpc-channel.js";
import { Connections } from "../connection/connections.js";
import { parseEndpoint } from "../connection/endpoint.js";
import type { ClientClock } from "../connection/host.js";
import { Calls } from "./calls.js";
import { Login } from "./login.js";

test("the pause before another login does not outlast the call", async () => {
  let now = 0;
  const at = (time: number, task: () => void): NodeJS.Immediate =>
    setImmediate(() => {
      now = Math.max(now, time);
      task();
    });
  const clock: ClientClock = {
    now: () => now,
    at,
    inBackground: at,
    cancel: (timer) => clearImmediate(timer as NodeJS.Immediate | undefined),
    soon: (task) => void setImmediate(task),
  };
  const unary = () =>
    Promise.reject(new GrpcError(GrpcCode.unauthenticated, "etcdserver: invalid auth token"));
  const channel = { client: { unary }, isOpen: true } as unknown as GrpcChannel;
  const connections = new Connections({
    host: { clock, random: () => 0, dial: async () => channel },
    endpoints: [parseEndpoint("127.0.0.1:1", false)],
    keepsSpares: false,
    timeoutMs: 10,
    tls: {},
    advice: "",
  });
  const login = new Login({ username: "app", password: "secret" });
  await login.renew(async () => "expired");
  const calls = new Calls(connections, { timeoutMs: 10, connectTimeoutMs: 10, login });
  await assert.rejects(calls.checkRevision(Uint8Array.of(0)), {
    code: "TIMED_OUT",
    message: /could not log in/,
  });
  assert.equal(now, 0);
});
