// `lead`: work for one process at a time. It begins when this replica begins to lead, and is told to stop as soon as
// the replica knows that it no longer leads. Rule: another replica may lead before that, so what protects the work is
// the ballot: `begin(ballot)` is executed first, and makes commands with lower ballots void.
import { newCancelController, type PlatformSignal } from "../../base/cancel.js";
import { messageOf } from "../../base/thrown.js";
import { NotLeading } from "../machine/machine.js";
import { Closed, isBusy, OutcomeUnknown, Unavailable } from "../replica/calls/errors.js";
import type { Replica } from "../replica/replica.js";
import { pause, waitUntil } from "./waiting.js";

/** The pause before failed work starts again. */
const RETRY_MS = 1000;
/** How long work may take to stop before the operator is told. */
const STOPPING_MS = 10_000;
const STILL_RUNS =
  "the function passed to lead still runs, 10 seconds after its signal was aborted: it will not run here again before it ends";

export interface Leadership {
  /**
   * Every leader has a higher one than those before it. Pass it to `propose`, and to other systems that the work
   * changes: they should refuse a request if they have seen a higher ballot.
   */
  readonly ballot: number;
  /** Aborted as soon as this process knows that it no longer leads, and when the replica is closed. */
  readonly signal: PlatformSignal;
}

/** If it returns a promise, it has ended when the promise settles. */
export type LeaderWork = (leadership: Leadership) => unknown;

type AnyReplica = Replica<unknown, unknown, unknown, unknown>;

/** A replica, or what stands for it in the program's thread. Only one with `control` needs `proposeEncoded`. */
export interface LeadingReplica
  extends Pick<AnyReplica, "clock" | "isOpen" | "leadingBallot" | "waiters">,
    Partial<Pick<AnyReplica, "control" | "proposeEncoded">> {
  report(text: string, error?: unknown): void;
}

/** As `EmbeddedReplica` says. */
export function lead(replica: LeadingReplica, work: LeaderWork): () => void {
  if (typeof work !== "function") {
    throw new TypeError("lead takes a function: lead(async ({ ballot, signal }) => { ... })");
  }
  const stop = newCancelController();
  void leadAgain(replica, work, stop.signal);
  return () => stop.abort();
}

async function leadAgain(replica: LeadingReplica, work: LeaderWork, stopped: PlatformSignal): Promise<void> {
  let last = 0;
  for (;;) {
    const isNew = () => replica.leadingBallot !== 0 && replica.leadingBallot !== last;
    await waitUntil(replica, isNew, { signal: stopped });
    if (!replica.isOpen || stopped.aborted) return;
    if (!isNew()) continue;
    last = replica.leadingBallot;
    await leadOnce(replica, last, work, stopped);
  }
}

/** Resolves when the work has ended, so that it never runs twice at a time in one process. */
async function leadOnce(
  replica: LeadingReplica,
  ballot: number,
  work: LeaderWork,
  stopped: PlatformSignal,
): Promise<void> {
  const { clock } = replica;
  const term = newCancelController();
  const { signal } = term;
  let hasEnded = false;
  let stopping: unknown = null;
  void waitUntil(replica, () => replica.leadingBallot !== ballot, { signal: stopped }).then(() => {
    term.abort(stopped.aborted ? stopped.reason : new NotLeading("this replica no longer leads"));
    if (!hasEnded && replica.isOpen)
      stopping = clock.at(clock.now() + STOPPING_MS, () => replica.report(STILL_RUNS));
  });
  while (!signal.aborted) {
    let hasBegun = false;
    try {
      await begin(replica, ballot, signal);
      hasBegun = true;
      if (!signal.aborted) await work({ ballot, signal });
      break;
    } catch (error) {
      // The work can learn that another replica leads a moment before this one does.
      if (error instanceof NotLeading) await pause(replica, RETRY_MS, signal);
      // A cluster that is too busy to begin is no failure of the work, which has not run.
      const isHarmless = (!hasBegun && isBusy(error)) || (signal.aborted && isInterruption(error, signal));
      if (!isHarmless) {
        const next = signal.aborted ? "" : "; it runs again in a second";
        replica.report(`the function passed to lead has failed: ${messageOf(error)}${next}`, error);
      }
    }
    await pause(replica, RETRY_MS, signal);
  }
  hasEnded = true;
  if (stopping !== null) clock.cancel(stopping);
}

/** From then on, commands that belong to an earlier leader have no effect. */
async function begin(replica: LeadingReplica, ballot: number, signal: PlatformSignal): Promise<void> {
  const { control } = replica;
  if (control !== undefined) await replica.proposeEncoded!(control.begin(ballot), { signal });
}

/** Whether work that was told to stop throws this because of that. */
function isInterruption(error: unknown, signal: PlatformSignal): boolean {
  if (error === signal.reason || (error as Error | null)?.name === "AbortError") return true;
  return [NotLeading, OutcomeUnknown, Unavailable, Closed].some((kind) => error instanceof kind);
}
