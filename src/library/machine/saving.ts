// The methods of a state machine in memory that give its state: as a snapshot and as a digest, at once and in short
// steps.
import type { StateMachine } from "./machine.js";

/** A state machine whose state is a JavaScript object. */
export interface JsonMachine<State, Command, Result, Query, Answer>
  extends StateMachine<Command, Result, Query, Answer> {
  /** The current state, for tests. Only commands may change it. */
  readonly state: State;
}

interface StateInSteps<State> {
  state(): State;
  /** The memory of a chunk is reused for the next one. */
  write(protocolVersion?: number): Generator<Uint8Array, void>;
  digest(protocolVersion?: number): Generator<void, number>;
}

interface Saving<State> {
  readonly state: State;
  digest(protocolVersion?: number): number;
  snapshot(): AsyncIterable<Uint8Array>;
}

/** Adds them to `machine`. */
export function addSaving<Machine extends object, State>(
  machine: Machine,
  { state, write, digest }: StateInSteps<State>,
): Machine & Saving<State> {
  const saving: Omit<Saving<State>, "state"> = {
    digest(protocolVersion) {
      const steps = digest(protocolVersion);
      for (;;) {
        const step = steps.next();
        if (step.done === true) return step.value;
      }
    },
    snapshot: () => eachOf(Array.from(write(), (chunk) => chunk.slice())),
  };
  // Not enumerable, so that `{ ...machine, snapshot, restore }` uses its own snapshots instead of these steps.
  return Object.defineProperties(Object.assign(machine, saving) as Machine & Saving<State>, {
    digestInSteps: { value: digest },
    snapshotInSteps: { value: write },
    state: { get: state },
  });
}

async function* eachOf(chunks: readonly Uint8Array[]): AsyncGenerator<Uint8Array> {
  yield* chunks;
}
