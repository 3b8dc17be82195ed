// Holds a command back until the cluster can execute it: all members know its name, and the migrations that it needs
// have run. In the log it would stop replicas, now and in every replay.
import { checkSignal } from "../../base/cancel.js";
import { copyOf } from "../machine/copy.js";
import type { ProposeOptions } from "../replica/calls/call-options.js";
import { Unavailable } from "../replica/calls/errors.js";
import type { Replica } from "../replica/replica.js";
import { waitUntil } from "./waiting.js";

/** Like `propose`, which also gives the errors for a closed replica and an invalid command. */
export function proposeInTime<C, R, Q, A>(
  replica: Replica<C, R, Q, A>,
  command: C,
  options: ProposeOptions,
): Promise<R> {
  const mayBeEarly = replica.isOpen && replica.hasMachine && replica.control?.manifest?.isAhead() === true;
  return mayBeEarly ? proposeLater(replica, command, options) : replica.propose(command, options);
}

async function proposeLater<C, R, Q, A>(
  replica: Replica<C, R, Q, A>,
  given: C,
  options: ProposeOptions,
): Promise<R> {
  const { signal } = options;
  checkSignal(signal);
  const { clock } = replica;
  const control = replica.control!;
  const manifest = control.manifest!;
  const deadline = clock.now() + replica.options.requestTimeoutMs;
  let reason = manifest.reasonToWait(given, replica.wallNow());
  // The caller may change it while it waits.
  const command = reason === null ? given : copyOf(given);
  while (reason !== null) {
    if (clock.now() >= deadline) throw new Unavailable(reason);
    const version = control.inForce();
    const commands = manifest.recordedCommands();
    const hasChanged = (): boolean =>
      control.inForce() !== version || manifest.recordedCommands() !== commands;
    await waitUntil(replica, hasChanged, { at: deadline, signal });
    if (!replica.isOpen || signal?.aborted === true) break;
    reason = manifest.reasonToWait(command, replica.wallNow());
  }
  return replica.propose(command, options);
}
