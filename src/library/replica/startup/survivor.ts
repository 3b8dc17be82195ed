// Brings the state of a stopped replica up to date without the other replicas, which are lost.

import { PROTOCOL_VERSION } from "../../../base/protocol-versions.js";
import { Sessions } from "../../../paxos/cluster/sessions.js";
import type { Slot } from "../../../paxos/terms/ballot.js";
import type { StateMachine } from "../../machine/machine.js";
import type { SurvivingLog } from "../../wal/surviving-log.js";
import type { Clock } from "../ports.js";
import { Executor } from "../state/executor.js";
import { decodeMeta } from "../state/meta.js";
import { replay } from "./replay.js";

/** The state is saved in between, so that a long log does not fill the memory. */
const UNSAVED_BYTES = 64 << 20;
const NO_REPLIES = { resolve: () => {}, reject: () => {} };

/** Executes everything in `log` that the machine's state lacks. The machine must keep its own state. */
export async function executeSurviving<C, R, Q, A>(
  machine: StateMachine<C, R, Q, A>,
  log: SurvivingLog,
  clock: Clock,
): Promise<{ readonly slot: Slot; readonly meta: Uint8Array }> {
  const durable = machine.durable!;
  const held = durable.held();
  const sessions = held.slot === 0 ? new Sessions() : decodeMeta(held.meta)?.sessions;
  if (sessions === undefined) throw new Error("the session table in the state machine cannot be read");
  const executor = new Executor<C, R, Q, A>({
    machine,
    sessions,
    // Nobody waits for results.
    self: 0,
    incarnation: 0,
    replies: NO_REPLIES,
    appliedUpTo: held.slot,
    memberships: null,
    roster: null,
    knownVersion: PROTOCOL_VERSION,
    noted: null,
    digestInterval: 0,
    isCopying: () => false,
    readChosen: (from, maxBytes) => log.read(from, maxBytes),
    now: () => clock.now(),
  });
  await replay(executor, log.acceptedUpTo, async () => {
    if (!executor.isInSlot && durable.uncommittedBytes() > UNSAVED_BYTES) {
      await durable.commit(executor.appliedUpTo, executor.meta());
    }
    await new Promise<void>((resolve) => clock.soon(resolve));
  });
  return { slot: executor.appliedUpTo, meta: executor.meta() };
}
