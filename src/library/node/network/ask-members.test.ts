// Asking members for a place. See `joining.system.test.ts` for their answers.
import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { test } from "node:test";
import { mockTimers } from "../../../../test/support/mock-timers.js";
import { askOverTcp } from "./ask-members.js";

test("a replica that stops does not wait for a member that is silent", async (t) => {
  const silent = createServer((socket) => socket.on("error", () => socket.destroy()).resume());
  await once(silent.listen(0, "127.0.0.1"), "listening");
  t.after(() => silent.close());
  // The timeout never comes.
  mockTimers(t, "setTimeout");
  const member = `127.0.0.1:${(silent.address() as AddressInfo).port}`;
  const stopping = new AbortController();
  silent.on("connection", () => stopping.abort());
  const inquiry = { address: "127.0.0.1:1", diskId: undefined, name: undefined };
  assert.deepEqual(await askOverTcp(undefined)(member, inquiry, stopping.signal), { silence: "ETIMEDOUT" });
});
