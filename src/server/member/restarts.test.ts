// A member that stops by itself is closed too, and the reason survives whatever happens to its shutdown.
import assert from "node:assert/strict";
import { mock, test } from "node:test";
import { NodeClock } from "../../library/node/node-clock.js";
import { MemberRemoved } from "../../library/replica/members/member-error.js";
import type { Member } from "./member.js";
import { keepRunning } from "./restarts.js";

const never = new Promise<never>(() => {});
const SHUTDOWNS = {
  works: async () => {},
  fails: () => Promise.reject(new Error("EIO")),
  hangs: () => never,
};

class InstantClock extends NodeClock {
  override at(_: number, task: () => void) {
    return super.at(0, task);
  }
}

for (const [how, shutdown] of Object.entries(SHUTDOWNS)) {
  test(`a member crashes or is removed, and its shutdown ${how}`, async () => {
    for (const cause of [new Error("a failed write"), new MemberRemoved(1)]) {
      const close = mock.fn(shutdown);
      const warn = mock.fn();
      const member = { replica: { crashed: Promise.resolve(cause) }, ready: () => never, close };
      const unused = () => assert.fail();
      const running = keepRunning({
        clock: new InstantClock(),
        logger: { info: unused, warn, error: unused },
        stop: never,
        onReady: unused,
        onStuck: unused,
        start: async () => member as unknown as Member,
      });
      await assert.rejects(running, { cause });
      assert.deepEqual([close.mock.callCount(), warn.mock.callCount()], [1, how === "fails" ? 1 : 0]);
    }
  });
}
