// Renews a lease again and again. If the cluster does not answer, that is repeated until the lease may have ended.
import { isWorthRepeating } from "../../../client/calls/server-errors.js";
import { NODE_HOST } from "../../../client/connection/node-host.js";
import { sleepOrReject } from "../../../client/connection/waiting.js";
import type { LeaseKeepAliveResponse } from "../../../transport/proto/gen/rpc.js";
import { fail } from "./connection.js";

/** A lease is renewed after a third of its time. */
const RENEWALS = 3;
const RETRY_MS = 100;

export interface Time {
  /** In milliseconds. */
  now(): number;
  sleep(ms: number): Promise<void>;
}

const REAL_TIME: Time = { now: () => performance.now(), sleep: (ms) => sleepOrReject(NODE_HOST.clock, ms) };

/** Yields each response of `renew`. The last one says that the lease has ended. Throws `CommandFailed`. */
export async function* renewals(
  renew: () => Promise<LeaseKeepAliveResponse>,
  time: Time = REAL_TIME,
): AsyncGenerator<LeaseKeepAliveResponse> {
  for (let endsAt = 0; ;) {
    const sentAt = time.now();
    const response = await renewBefore(endsAt, renew, time);
    yield response;
    if (response.TTL <= 0) return;
    endsAt = sentAt + response.TTL * 1000;
    await time.sleep((response.TTL * 1000) / RENEWALS);
  }
}

async function renewBefore(
  endsAt: number,
  renew: () => Promise<LeaseKeepAliveResponse>,
  time: Time,
): Promise<LeaseKeepAliveResponse> {
  for (;;) {
    try {
      return await renew();
    } catch (error) {
      if (!isWorthRepeating(error) || time.now() + RETRY_MS >= endsAt) fail(error);
      await time.sleep(RETRY_MS);
    }
  }
}
