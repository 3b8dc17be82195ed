// A lease on a machine that is suspended. The search `volume` has all other ways in which one ends.
import assert from "node:assert/strict";
import { test } from "node:test";
import { PassingTime } from "../../testing/passing-time.js";
import { Lease, LeaseExpired } from "./lease.js";

test("volume lease sleeps: time in suspend counts against a lease, although the clock has stood still", () => {
  const clock = new PassingTime();
  let suspendedMs = 70_000;
  const causes: unknown[] = [];
  const ports = { clock, suspendedMs: () => suspendedMs, settings: { failoverTimeoutMs: 5000 } };
  const holder = {
    signal: AbortSignal.abort(),
    onExtended() {},
    giveUp: (cause: unknown) => causes.push(cause),
  };
  const lease = new Lease(ports as never, holder);
  suspendedMs += 4999;
  lease.check();
  assert.deepEqual([causes.length, lease.endsAt - clock.now()], [0, 1]);
  suspendedMs += 1;
  lease.check();
  assert.ok(causes[0] instanceof LeaseExpired);
});
