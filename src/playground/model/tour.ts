// A guided tour: a scene of the lecture in a few stops. Each stop may ask a question, then something happens in the
// cluster, and then the stop says what there was to see.
import { assert } from "../../base/assert.js";
import type { ReplicaId } from "../../paxos/terms/ballot.js";
import type { MessageKind } from "../../paxos/terms/message.js";
import type { LinkState, Move } from "./moves.js";
import { Run } from "./run.js";
import type { Flight, WorldView } from "./view.js";
import type { Setup } from "./world.js";

/** A move, moves that depend on what there is at that moment, or a condition until which the run goes on. */
export type Action =
  Move | ((view: WorldView) => readonly Move[]) | { readonly until: (view: WorldView) => boolean };

export interface Answer {
  readonly text: string;
  /** Why it is right or wrong. */
  readonly reply: string;
  readonly isRight: boolean;
}

export const right = (text: string, reply: string): Answer => ({ text, reply, isRight: true });
export const wrong = (text: string, reply: string): Answer => ({ text, reply, isRight: false });

export interface Stop {
  /** A new cluster takes the place of the one before. */
  readonly newCluster?: Setup;
  readonly text: string;
  readonly question?: string;
  readonly answers?: readonly Answer[];
  readonly actions: readonly Action[];
  readonly after: string;
}

export interface Tour {
  /** Part of links. */
  readonly name: string;
  readonly title: string;
  /** The claims of the lecture that it shows (docs/learning.md). */
  readonly claims: readonly string[];
  readonly setup: Setup;
  readonly stops: readonly Stop[];
}

/** Everything that a stop waits for happens within this many steps. */
const MOST_STEPS = 3000;

interface Performance {
  readonly run: Run;
  /** The step at which the last stop begins. */
  readonly from: number;
}

/** Plays the first `count` stops of a tour, from the last one that begins with a new cluster. */
export function perform(tour: Tour, count: number): Performance {
  const { name, stops } = tour;
  const first = firstOf(tour, count - 1);
  const run = new Run(setupOf(tour, first));
  let from = 0;
  for (const [i, { actions }] of stops.slice(first, count).entries()) {
    from = run.last;
    for (const action of actions)
      act(run, action, `stop ${first + i + 1} of the tour ${name} comes to an end`);
  }
  return { run, from };
}

/** The cluster as it is when a person arrives at stop `number`, counted from 0. */
export function arriveAt(tour: Tour, number: number): Run {
  const isFresh = firstOf(tour, number) === number;
  return isFresh ? new Run(setupOf(tour, number)) : perform(tour, number).run;
}

/** The last stop up to `number` that begins with a new cluster. */
function firstOf({ stops }: Tour, number: number): number {
  return Math.max(
    0,
    stops.slice(0, number + 1).findLastIndex(({ newCluster }) => newCluster !== undefined),
  );
}

const setupOf = ({ setup, stops }: Tour, number: number): Setup => stops[number]?.newCluster ?? setup;

export function runOf(setup: Setup, actions: readonly Action[]): Run {
  const run = new Run(setup);
  for (const action of actions) act(run, action, "every action comes to an end");
  return run;
}

function act(run: Run, action: Action, claim: string): void {
  if (typeof action === "function") {
    for (const move of action(latest(run))) run.apply(move);
  } else if ("kind" in action) {
    run.apply(action);
  } else {
    const limit = run.last + MOST_STEPS;
    while (!action.until(latest(run))) assert(run.last < limit && run.advance(), claim);
  }
}

const latest = (run: Run): WorldView => run.steps[run.last]!.view;

export const send = (at: ReplicaId, text: string): Move => ({ kind: "propose", at, text });
export const lead = (at: ReplicaId): Move => ({ kind: "lead", at });
export const read = (at: ReplicaId): Move => ({ kind: "read", at });
export const crash = (at: ReplicaId): Move => ({ kind: "crash", at });
export const restart = (at: ReplicaId): Move => ({ kind: "restart", at });
export const link = (a: ReplicaId, b: ReplicaId, state: LinkState): Move => ({ kind: "link", a, b, state });

export const connectOnly = (...ids: readonly ReplicaId[]): Move => ({ kind: "group", ids });

interface Which {
  readonly kind: MessageKind;
  readonly from?: ReplicaId;
  readonly to?: ReplicaId;
}

const matches =
  ({ kind, from, to }: Which) =>
  (flight: Flight): boolean =>
    flight.message.kind === kind && (from ?? flight.from) === flight.from && (to ?? flight.to) === flight.to;

/** Loses or delivers the messages of this kind that are on their way. */
export const each =
  (kind: "lose" | "deliver", which: Which) =>
  ({ flights }: WorldView): readonly Move[] =>
    flights.filter(matches(which)).map(({ id }) => ({ kind, flight: id }));

export const until = (condition: (view: WorldView) => boolean): Action => ({ until: condition });
export const isFlying = (which: Which): Action => until(({ flights }) => flights.some(matches(which)));
export const haveArrived = (kind: MessageKind): Action =>
  until(({ flights }) => !flights.some(matches({ kind })));
export const leads = (id: ReplicaId): Action => until(({ replicas }) => replicas[id - 1]!.role === "leader");
/** Phase 1 up to its last promise, so that the diagram shows it apart from what follows. */
export const phaseOne = (id: ReplicaId): Action[] => [lead(id), ...endOfPhaseOne(id)];
export const endOfPhaseOne = (id: ReplicaId): Action[] => [
  leads(id),
  haveArrived("promise"),
  each("deliver", { kind: "heartbeat" }),
];
export const anotherLeads: Action = until(({ replicas }) =>
  replicas.some(({ id, role }) => id !== 1 && role === "leader"),
);
export const isChosen = (slot: number): Action => until(({ decisions }) => decisions.has(slot));
export const hasExecuted = (slot: number, ...ids: readonly ReplicaId[]): Action =>
  until(({ replicas }) => ids.every((id) => replicas[id - 1]!.executedUpTo >= slot));
/** Everyone has executed all these commands, in whatever slots. */
export const haveExecuted = (...commands: readonly string[]): Action =>
  until(({ replicas }) =>
    replicas.every(({ executed }) =>
      commands.every((command) => executed.some(({ text }) => text === command)),
    ),
  );
