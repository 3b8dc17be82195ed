// Recognizes a migration that returns a new state, which would be ignored.
import type { Recording } from "./recording/recording.js";
import { MAP, OBJECT, SET } from "./state-format.js";
import { kindOf } from "./storable.js";

/** Call this while `recording` still runs on `state`. */
export function refuseReturnedState(recording: Recording, state: object, result: unknown): void {
  // An assignment in an arrow function returns a part of the state, and `map` a list. Neither does any harm.
  if ([OBJECT, MAP, SET, kindOf(state)].includes(kindOf(result)) && recording.held(result) === result)
    throw new TypeError("it has returned a new state, but must change the one that it is given");
}
