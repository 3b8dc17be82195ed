// Leases and locks, as programs hold them. Until its signal is aborted, a holder may rely on either.
import type { Lock } from "../../src/client/api/lock.js";
import { op } from "../../src/client/index.js";
import { demand } from "../server/checks/answers.js";
import { checkFailed, checkWritten, put } from "./keys.js";
import type { Program } from "./program.js";

const LOCK_NAME = "a/lock";
const TTLS = [2, 3];

/** `Truth` reports a lease that expires while it is held. */
export async function holdLease(program: Program): Promise<void> {
  const { log, dice, truth, reached } = program.world;
  const granted = await program.attempt("a lease", () =>
    program.client.lease({ ttlSeconds: dice.pick(TTLS) }),
  );
  if (granted.kind === "failed") return;
  const lease = granted.result;
  truth.leasesHeld.set(lease.id, Number.POSITIVE_INFINITY);
  lease.signal.addEventListener("abort", () => {
    truth.leasesHeld.delete(lease.id);
    if (!program.isClosed) reached.add("a lease is lost");
  });
  await put(program, lease.id);
  await log.sleep(dice.below(6000));
  truth.leasesHeld.delete(lease.id);
  await program.call("a revocation", (options) => lease.revoke(options));
}

/** The one lock for which all programs compete. */
export class Contest {
  #holder: Lock | null = null;
  /** The fencing token and the revision of each guarded write. */
  readonly #writes: { readonly token: number; readonly revision: number }[] = [];

  async hold(program: Program): Promise<void> {
    const { log, dice, reached } = program.world;
    const options = { ttlSeconds: dice.pick(TTLS), waitMs: dice.pick([0, 1000, undefined]) };
    const acquired = await program.attempt("a lock", () => program.client.acquireLock(LOCK_NAME, options));
    if (acquired.kind === "failed") return;
    const lock = acquired.result;
    const other = this.#holder;
    demand(
      other === null || other.signal.aborted,
      () => `oneHolder: the lock is taken with token ${lock.revision} while ${other?.revision} holds it`,
    );
    this.#holder = lock;
    reached.add("a lock is taken");
    for (let count = dice.below(4); count > 0; count -= 1) {
      await log.sleep(dice.below(800));
      await this.#write(program, lock);
    }
    if (lock.signal.aborted && !program.isClosed) reached.add("a lock is lost");
    if (this.#holder === lock) this.#holder = null;
    await program.attempt("a release", () => lock.release());
  }

  async #write(program: Program, lock: Lock): Promise<void> {
    const { world } = program;
    const value = world.newValue();
    const floor = world.truth.floor().revision;
    const txn = lock.txn().do(op.put(world.someKey(), value));
    const outcome = await program.call(`a guarded write of ${value}`, (options) => txn.commit(options));
    if (outcome.kind === "failed") return checkFailed(world, value, outcome);
    const { revision } = checkWritten(world, value, floor, outcome.result.revision);
    const token = lock.revision;
    demand(
      this.#writes.every((one) => one.token === token || one.token < token === one.revision < revision),
      () => `guardedWrites: the holder with token ${token} writes out of turn at revision ${revision}`,
    );
    this.#writes.push({ token, revision });
  }
}
