// Keeps the program's view of the replica up to date. Rule (B2, B3): a state is published in the turn that makes it,
// and before any answer goes out.
import type { Updates } from "../../../library/for-products/threads.js";
import type { SharedState } from "../../border/shared-state.js";
import type { PageReplica } from "../pages/machine.js";
import type { Context } from "../sessions/context.js";
import type { ProgramClock } from "./program-clock.js";

/** The offset is rounded, so that it does not change with every reading of the clocks. */
const OFFSET_STEP_MS = 100;

export interface PublisherParts {
  readonly replica: PageReplica;
  readonly context: Context;
  readonly shared: SharedState;
  readonly programClock: ProgramClock;
  readonly updates: Updates;
}

export class Publisher {
  readonly #parts: PublisherParts;
  /** A whole status costs too much to go with each answer. If one of these has changed, it does. */
  #watched: readonly unknown[] = [];

  constructor(parts: PublisherParts) {
    this.#parts = parts;
    parts.replica.waiters.observe(() => this.publish());
  }

  publish(): void {
    const { replica, context, shared, programClock, updates } = this.#parts;
    const snapshot = this.#allowsQuickReads ? context.pages.current : null;
    const { clock, isOpen, leadingBallot } = replica;
    const wallOffsetMs = clock.wallNow() - programClock.toProgram(clock.now());
    shared.publish({
      isOpen,
      leadingBallot,
      appliedUpTo: replica.appliedUpTo,
      revision: replica.revision,
      busyCalls: context.busyCalls,
      needsFence: context.needsFence,
      snapshot,
      freshUntil: programClock.toProgram(context.freshUntil),
      wallOffsetMs: OFFSET_STEP_MS * Math.round(wallOffsetMs / OFFSET_STEP_MS),
      correctionMs: replica.clockCorrectionMs,
    });
    const { roster, leader, isReadable } = replica;
    const watched = [
      isOpen,
      isReadable,
      leader,
      leadingBallot,
      roster,
      roster && replica.voters,
      context.alarms.size,
    ];
    if (watched.some((value, i) => value !== this.#watched[i])) updates.invalidate();
    this.#watched = watched;
  }

  get #allowsQuickReads(): boolean {
    const { replica, context } = this.#parts;
    return (
      context.hasState && !context.gate.isExclusive && !context.pages.isDiskBusy() && replica.isTimeReady
    );
  }
}
