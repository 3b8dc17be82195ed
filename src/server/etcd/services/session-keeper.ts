// Closes the sessions of clients that nobody has used for an hour. Every member watches its own state, so that the hour
// does not start again with a new leader, but only the leader proposes to close them.
import type { Timers } from "../../../base/clock.js";
import { every } from "../../../base/wait.js";
import { failureOf } from "../calls/errors.js";
import type { KvReplica } from "../calls/kv-replica.js";

const UNUSED_MS = 3_600_000;
const INTERVAL_MS = 60_000;
/** Sessions that one command closes at most. */
const BATCH = 1_000;

/** The last use of a session, and when it was first seen here. */
interface Seen {
  readonly lastUse: number;
  readonly at: number;
}

export class SessionKeeper {
  readonly #replica: KvReplica;
  readonly #onBug: (error: unknown) => void;
  readonly stop: () => void;
  #seen = new Map<number, Seen>();

  constructor(replica: KvReplica, clock: Timers, onBug: (error: unknown) => void) {
    this.#replica = replica;
    this.#onBug = onBug;
    this.stop = every(clock, INTERVAL_MS, () => void this.look(clock.now()));
  }

  async look(now: number): Promise<void> {
    const replica = this.#replica;
    try {
      const answer = await replica.read({ kind: "sessions" }, { local: true });
      if (answer.kind !== "sessions") throw new TypeError(`the machine answered with ${answer.kind}`);
      const seen = new Map<number, Seen>();
      for (const { id, lastUse } of answer.sessions) {
        const before = this.#seen.get(id);
        seen.set(id, before?.lastUse === lastUse ? before : { lastUse, at: now });
      }
      this.#seen = seen;
      if (replica.status().role !== "leader") return;
      const unused = answer.sessions.filter(({ id }) => now - seen.get(id)!.at >= UNUSED_MS);
      for (let at = 0; at < unused.length; at += BATCH) {
        await replica.propose({ kind: "sessionExpiry", sessions: unused.slice(at, at + BATCH) });
      }
    } catch (error) {
      // This member cannot serve now, or no leader can. The next look will see the same sessions.
      if (failureOf(error, false) === null) this.#onBug(error);
    }
  }
}
