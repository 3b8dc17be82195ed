// For calls that the library makes on its own, and repeats until they succeed.

import { messageOf } from "../../base/thrown.js";
import { isBusy } from "../replica/calls/errors.js";
import type { Replica } from "../replica/replica.js";

/**
 * Reports that the replica cannot do `what`, and returns true, if `call` fails. Whatever keeps a replica from serving
 * does not count, because it is reported elsewhere.
 */
export async function failsUnlessBusy<C, R, Q, A>(
  replica: Replica<C, R, Q, A>,
  what: string,
  call: () => Promise<unknown>,
): Promise<boolean> {
  try {
    await call();
    return false;
  } catch (error) {
    if (error === replica.failure) return false;
    if (isBusy(error)) return false;
    replica.report(`cannot ${what}: ${messageOf(error)}`, error);
    return true;
  }
}
