// Y3: a synchronous call blocks its whole process, so it waits for a bounded time. Once one has failed for lack of a
// majority, the others fail at once until there is one, and the process still answers its probes.
import { inTime } from "../../../base/wait.js";
import { isBusy } from "../../../library/for-products/errors.js";
import { pause } from "../../../library/for-products/replicas.js";
import { busy, type SqlError } from "../../../sql/queries/sql-error.js";
import type { Context } from "../sessions/context.js";

const RETRY_MS = 20;
/** After a failure, a majority has this long to show that it was not the cause. */
const PROBE_MS = 250;

export class BoundedWaits {
  readonly #context: Context;
  /** It runs from a failure until this replica has caught up again. */
  #probe: Promise<void> | null = null;
  /** The probe has had its time. Until then calls go on, since the failure of `async` has not stopped the program. */
  #isMajorityGone = false;

  constructor(context: Context) {
    this.#context = context;
  }

  /** Repeats `attempt` while the replica is unavailable. After the timeout, the caller must withdraw its last one. */
  async within(timeoutMs: number, attempt: () => Promise<unknown>): Promise<void> {
    const { replica } = this.#context;
    const { clock } = replica;
    this.failWithoutMajority();
    const deadline = clock.now() + timeoutMs;
    do {
      try {
        if (
          await inTime(
            clock,
            deadline - clock.now(),
            attempt().then(() => true),
          )
        )
          return;
        break;
      } catch (error) {
        if (!isBusy(error) || !replica.isOpen) throw error;
      }
      await pause(replica, RETRY_MS);
    } while (clock.now() < deadline);
    const [holder] = await Promise.all([this.#context.lockHolds.explain(), this.checkMajority()]);
    this.failWithoutMajority();
    throw busy(
      `database is locked: nothing was written within the timeout of ${timeoutMs} ms${replica.explain() || holder}`,
    );
  }

  failWithoutMajority(): void {
    if (this.#isMajorityGone) throw this.#noMajority();
  }

  /** Call this after a failure that a lack of the majority would explain, before the program learns of it. */
  async checkMajority(): Promise<void> {
    this.#probe ??= this.#untilCaughtUp().finally(() => {
      this.#probe = null;
      this.#isMajorityGone = false;
    });
    const probe = this.#probe;
    await inTime(this.#context.replica.clock, PROBE_MS, probe);
    if (this.#probe === probe) this.#isMajorityGone = true;
  }

  async #untilCaughtUp(): Promise<void> {
    const { replica } = this.#context;
    while (replica.isOpen) {
      const retryAt = replica.clock.now() + RETRY_MS;
      try {
        return await replica.catchUp();
      } catch (error) {
        if (!isBusy(error))
          return replica.report("this replica cannot find out whether it has a majority", error);
      }
      if (replica.clock.now() < retryAt) await pause(replica, RETRY_MS);
    }
  }

  #noMajority(): SqlError {
    const { replica } = this.#context;
    const reason = replica.fenceReason === null ? replica.explain() : `: ${replica.fenceReason}`;
    return busy(`this replica cannot catch up with a majority, so nothing was written${reason}`);
  }
}
