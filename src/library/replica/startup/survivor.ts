// Brings the state of a stopped replica up to date without the other replicas, which are lost.

import { assert } from "../../../base/assert.js";
import { PROTOCOL_VERSION } from "../../../base/protocol-versions.js";
import { Sessions } from "../../../paxos/cluster/sessions.js";
import type { Slot } from "../../../paxos/terms/ballot.js";
import type { StateMachine } from "../../machine/machine.js";
import type { ReadableLog } from "../../wal/surviving-log.js";
import type { Clock } from "../ports.js";
import { Executor } from "../state/executor.js";
import { decodeMeta, type NotedDigest, type StateMeta } from "../state/meta.js";
import { checkReplay, replay } from "./replay.js";

/** The state is saved in between, so that a long log does not fill the memory. */
const UNSAVED_BYTES = 64 << 20;
const NO_REPLIES = { resolve: () => {}, reject: () => {} };

/** The machine is not of the program that has executed the log before. */
export class ReplayDiffers extends Error {}

export interface SavedState {
  readonly slot: Slot;
  readonly meta: Uint8Array;
}

export interface Survival {
  /** Where the machine's state is. It is needed unless the machine keeps its own. */
  readonly held?: SavedState;
  /** Those that the replica has noted. If given, the replay is compared with them, as at a start (C2). */
  readonly digests?: readonly NotedDigest[];
}

/** Executes everything in `log` that the machine's state lacks. Rejects with `ReplayDiffers`. */
export async function executeSurviving<C, R, Q, A>(
  machine: StateMachine<C, R, Q, A>,
  log: ReadableLog,
  clock: Clock,
  { held = machine.durable?.held(), digests }: Survival = {},
): Promise<SavedState> {
  assert(held !== undefined, "the slot of the machine's state is known");
  const { durable } = machine;
  const meta: StateMeta | null =
    held.slot === 0 ? { sessions: new Sessions(), noted: null } : decodeMeta(held.meta);
  if (meta === null) throw new Error("the session table in the state machine cannot be read");
  // Digests depend on the protocol version, which is in the roster.
  const start = { sessions: meta.sessions, roster: digests === undefined ? undefined : meta.roster };
  const executor = loneExecutor(
    machine,
    held.slot,
    start,
    (from, maxBytes) => log.read(from, maxBytes),
    clock,
  );
  const pause = (): Promise<void> => new Promise((resolve) => clock.soon(resolve));
  const { unmatched } = await checkReplay(executor, digests ?? [], log.acceptedUpTo, pause);
  if (unmatched !== null)
    throw new ReplayDiffers(
      `executing the log up to slot ${unmatched.slot} gives another state than it gave before`,
    );
  await replay(executor, log.acceptedUpTo, async () => {
    if (!executor.isInSlot && durable !== undefined && durable.uncommittedBytes() > UNSAVED_BYTES) {
      await durable.commit(executor.appliedUpTo, executor.meta());
    }
    await pause();
  });
  return { slot: executor.appliedUpTo, meta: executor.meta() };
}

/** Executes a log outside of any cluster, on a machine that has the state after `appliedUpTo`. */
export function loneExecutor<C, R, Q, A>(
  machine: StateMachine<C, R, Q, A>,
  appliedUpTo: Slot,
  { sessions, roster }: Pick<StateMeta, "sessions" | "roster">,
  readChosen: ReadableLog["read"],
  clock: Clock,
): Executor<C, R, Q, A> {
  return new Executor({
    machine,
    sessions,
    // Nobody waits for results.
    self: 0,
    incarnation: 0,
    replies: NO_REPLIES,
    appliedUpTo,
    memberships: null,
    roster: roster ?? null,
    knownVersion: PROTOCOL_VERSION,
    noted: null,
    digestInterval: 0,
    isCopying: () => false,
    readChosen,
    now: () => clock.now(),
  });
}
