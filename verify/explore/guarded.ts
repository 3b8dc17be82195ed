// Runs a part of an action. If it violates an invariant or an assertion of the core, the action is reported as
// `Broken`.
import { AssertionFailed } from "../../src/base/assert.js";
import { InvariantBroken } from "../sim/observer/ghost.js";
import { Broken } from "./search.js";

export function guarded<T>(action: number, run: () => T): T {
  try {
    return run();
  } catch (error) {
    if (error instanceof InvariantBroken || error instanceof AssertionFailed) {
      throw new Broken(action, error.message);
    }
    throw error;
  }
}
