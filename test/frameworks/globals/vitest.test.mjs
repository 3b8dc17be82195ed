// Vitest also fakes the module `node:timers`.
import { test, vi } from "vitest";
import underFakeTimers from "./under-fake-timers.cjs";

const load = (name) => import(name);

test("Synod runs under fake timers", () => underFakeTimers(() => vi.useFakeTimers(), load), 60_000);
