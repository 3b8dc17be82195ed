// A run of the playground: every step so far, with what could be seen after it. To change the past, the cluster runs
// again from the start up to that step, which gives the same steps, and continues from there.
import { assert } from "../../base/assert.js";
import { delayIn } from "./delay.js";
import type { Move } from "./moves.js";
import { type Flight, holdsLease, type ReplicaView, type WorldView } from "./view.js";
import { type Cause, type Output, type Setup, World } from "./world.js";

export interface Step extends Output {
  readonly cause: Cause;
  readonly view: WorldView;
  /** The longest time that a command has had to wait so far: see `delay.ts`. */
  readonly delay: number;
  /** Nothing worth stopping for: a heartbeat, or an answer that changes nothing. */
  readonly isQuiet: boolean;
}

/** A move, and the number of the step that it became. */
export interface TimedMove {
  readonly step: number;
  readonly move: Move;
}

/** A run ends here: a page that plays all night must not fill the memory. */
export const MAX_STEPS = 20_000;

export class Run {
  readonly setup: Setup;
  readonly #world: World;
  readonly #steps: Step[];
  readonly #moves: TimedMove[] = [];

  constructor(setup: Setup) {
    this.setup = setup;
    this.#world = new World(setup);
    const output = this.#world.takeOutput();
    this.#steps = [
      { cause: { kind: "start" }, ...output, view: this.#world.view(), delay: 0, isQuiet: false },
    ];
  }

  /** Repeats a run up to step `last`. */
  static replay(setup: Setup, moves: readonly TimedMove[], last: number): Run {
    const run = new Run(setup);
    let next = 0;
    while (run.last < Math.min(last, MAX_STEPS)) {
      const move = moves[next];
      if (move !== undefined && move.step <= run.last + 1) {
        run.apply(move.move);
        next += 1;
      } else if (!run.advance()) break;
    }
    return run;
  }

  get steps(): readonly Step[] {
    return this.#steps;
  }

  get moves(): readonly TimedMove[] {
    return this.#moves;
  }

  /** The number of the latest step; the beginning is step 0. */
  get last(): number {
    return this.#steps.length - 1;
  }

  /** Lets the next thing happen. Returns false if nothing will, or the run has become too long. */
  advance(): boolean {
    if (this.last >= MAX_STEPS) return false;
    const cause = this.#world.next();
    if (cause === null) return false;
    this.#add(cause);
    return true;
  }

  apply(move: Move): void {
    this.#moves.push({ step: this.last + 1, move });
    this.#add(this.#world.apply(move));
  }

  /** The same run up to `step`, to be continued differently. */
  until(step: number): Run {
    assert(step <= this.last, "only what has happened can be repeated");
    if (step === this.last) return this;
    return Run.replay(
      this.setup,
      this.#moves.filter((move) => move.step <= step),
      step,
    );
  }

  #add(cause: Cause): void {
    const { view: before, delay } = this.#steps[this.last]!;
    const output = this.#world.takeOutput();
    const view = this.#world.view();
    const isIdle =
      output.writes.length + output.readings.length === 0 && isQuiet(cause, before, view, output.sent);
    this.#steps.push({
      cause,
      ...output,
      view,
      delay: Math.max(delay, delayIn(view)),
      isQuiet: isIdle,
    });
  }
}

/** Messages that keep a cluster together and decide nothing. */
const ROUTINE: ReadonlySet<string> = new Set(["heartbeat", "heartbeatAck", "canvass", "canvassReply"]);

export const isRoutine = ({ message, purpose }: Flight): boolean =>
  ROUTINE.has(message.kind) && purpose === undefined;

export function isQuiet(cause: Cause, before: WorldView, after: WorldView, sent: readonly Flight[]): boolean {
  if (cause.kind === "move" || cause.kind === "note") return false;
  if (
    after.replicas.some(
      (each, i) => holdsLease(each, after.now) !== holdsLease(before.replicas[i]!, before.now),
    )
  )
    return false;
  if (cause.kind === "lost") return !cause.isAsked || isRoutine(cause.flight);
  if (!sent.every(isRoutine)) return false;
  if (before.decisions !== after.decisions || before.contradiction !== after.contradiction) return false;
  return after.replicas.every((replica, i) => looksAlike(before.replicas[i]!, replica));
}

function looksAlike(a: ReplicaView, b: ReplicaView): boolean {
  if (a === b) return true;
  return (
    a.life === b.life &&
    a.role === b.role &&
    a.ballot === b.ballot &&
    a.promised === b.promised &&
    a.executedUpTo === b.executedUpTo &&
    a.open.size === b.open.size &&
    (b.role !== "candidate" || a.promises.length === b.promises.length) &&
    countVotes(a) === countVotes(b)
  );
}

function countVotes({ votes }: ReplicaView): number {
  let count = 0;
  for (const voters of votes.values()) count += voters.length;
  return count;
}
