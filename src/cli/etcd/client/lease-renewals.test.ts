// Renewals of a lease in virtual time, while the cluster sometimes does not answer.
import assert from "node:assert/strict";
import { test } from "node:test";
import { TimedOut } from "../../../client/api/errors.js";
import { renewals } from "./lease-renewals.js";

const CALL_MS = 200;

/** When a lease of 6 s is renewed, if it ends after 20 s, and the cluster is `away` for a while. */
async function renewedAt(away: { readonly from: number; readonly to: number }): Promise<number[]> {
  let now = 0;
  const time = {
    now: () => now,
    sleep: async (ms: number) => {
      now += ms;
    },
  };
  const renew = async () => {
    if (now < away.from || now >= away.to) return { header: undefined, ID: 1n, TTL: now < 20_000 ? 6 : 0 };
    now += CALL_MS;
    throw new TimedOut("no answer");
  };
  const times: number[] = [];
  try {
    for await (const { TTL } of renewals(renew, time)) times.push(TTL > 0 ? now : -now);
  } catch (error) {
    assert.equal((error as Error).message, "no answer");
    times.push(Number.NaN);
  }
  return times;
}

test("a lease is renewed after a third of its time, until it ends", async () => {
  const never = { from: 0, to: 0 };
  assert.deepEqual(
    await renewedAt(never),
    [0, 2, 4, 6, 8, 10, 12, 14, 16, 18, -20].map((s) => s * 1000),
  );
});

test("a lease is kept alive after a time without answers, unless it may have ended", async () => {
  const short = await renewedAt({ from: 1000, to: 5500 });
  assert.deepEqual(short.slice(0, 3), [0, 5600, 7600]);
  assert.deepEqual(await renewedAt({ from: 1000, to: 7000 }), [0, Number.NaN]);
  assert.deepEqual(await renewedAt({ from: 0, to: 1 }), [Number.NaN]);
});
