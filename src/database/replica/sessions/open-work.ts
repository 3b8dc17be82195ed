// This replica's open transactions and running statements, for an operator to see and to kill. Rules: no value is
// shown; and an id names one transaction or statement, so a late or misdirected kill hits nothing else.
import type { Activity, KillOutcome, Work } from "../../../library/for-products/admin.js";
import type { SomeReplica } from "../../../sql/writers/some-replica.js";
import { DEFAULT_SETTINGS, type EngineSettings, quotesOfValues } from "../../engine/settings.js";
import { withoutLiterals } from "../../engine/sql-text.js";
import type { LockHolds } from "./lock-holds.js";

/** Thousands of writers may be waiting. */
const MAX_LISTED = 100;

export interface Killable {
  /** The statement still has its values here. */
  describeWork(): Omit<Work, "id" | "ageMs">;
  kill(): Promise<KillOutcome>;
}

interface WorkContext {
  readonly replica: SomeReplica;
  readonly lockHolds: LockHolds;
  readonly timeouts: { readonly engine?: EngineSettings };
}

export class OpenWork {
  readonly #context: WorkContext;
  /** Oldest first. */
  readonly #open = new Map<Killable, { readonly number: number; readonly since: number }>();
  #lastNumber = 0;

  constructor(context: WorkContext) {
    this.#context = context;
  }

  /** The later statements of a transaction change nothing. */
  add(work: Killable, now: number): void {
    if (this.#open.has(work)) return;
    this.#lastNumber += 1;
    this.#open.set(work, { number: this.#lastNumber, since: now });
  }

  delete(work: Killable): void {
    this.#open.delete(work);
  }

  async activity(): Promise<Activity> {
    const { replica, lockHolds } = this.#context;
    const writeLock = await lockHolds.find();
    const { id } = replica.options;
    const name = replica.members().find((member) => member.id === id)?.name ?? "";
    const work = this.list();
    return { replica: { id, name }, writeLock, work, omitted: this.#open.size - work.length };
  }

  list(): Work[] {
    const { replica, timeouts } = this.#context;
    const now = replica.clock.now();
    const quotes = quotesOfValues(timeouts.engine ?? DEFAULT_SETTINGS);
    const all = Array.from(this.#open, ([work, { number, since }]) => ({
      id: this.#idOf(number),
      ageMs: Math.round(now - since),
      ...work.describeWork(),
    }));
    return all
      .sort((a, b) => Number(b.hasLock) - Number(a.hasLock))
      .slice(0, MAX_LISTED)
      .map((work) => ({ ...work, sql: withoutLiterals(work.sql, quotes) }));
  }

  async kill(id: string): Promise<KillOutcome> {
    for (const [work, { number }] of this.#open) if (this.#idOf(number) === id) return work.kill();
    return "notFound";
  }

  #idOf(number: number): string {
    const { options, incarnation } = this.#context.replica;
    return `${options.id}-${incarnation}-${number}`;
  }
}
