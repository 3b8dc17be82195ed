// The objects that the tests of threads load by URL.
import { writeFileSync } from "node:fs";
import { threadId } from "node:worker_threads";
import { jsonObject } from "../../index.js";

export { driver } from "../../../sqlite/machines-for-tests.js";

export const counter = jsonObject({
  initial: { count: 0 },
  commands: {
    add: (state, amount: number) => (state.count += amount),
    echo: (_state, value: { bytes: Uint8Array }) => value,
    refuse() {
      throw Object.assign(new RangeError("too many"), { code: "FULL" });
    },
    spin(): void {
      for (;;);
    },
    cause: (_state, [name, argument]: string[], { effect }) => effect(name!, argument),
    writeLater: (_state, path: string, { schedule, now }) => schedule("cause", now + 6000, ["write", path]),
  },
  queries: {
    count: (state) => state.count,
    thread: () => threadId,
    block(_state, ms: number) {
      return Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
    },
  },
  effects: {
    write: (path: string, { key }) => writeFileSync(path, key),
    fail: () => Promise.reject(Object.assign(new Error("no mail"), { code: "MAIL", retry() {} })),
    crash: () =>
      setImmediate(() => {
        throw new RangeError("nobody catches this");
      }),
  },
});
