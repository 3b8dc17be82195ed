// The fakes of `node:test` reach even those who import `node:timers` later.
import { mock } from "node:test";
import underFakeTimers from "./under-fake-timers.cjs";

await underFakeTimers(
  () => mock.timers.enable({ now: Date.now() }),
  (name) => import(name),
);
