// Jest also fakes `queueMicrotask` and `process.nextTick`, and has its own `Error`.
const underFakeTimers = require("./under-fake-timers.cjs");

test("Synod runs under fake timers", () => underFakeTimers(() => jest.useFakeTimers(), require), 60_000);
