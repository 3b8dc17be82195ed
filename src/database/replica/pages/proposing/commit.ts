// Gets the changes of an overlay into the log, as one entry or piece by piece, and says what has become of them.
// Rule 5: `applied` and `skipped` come from executing the entry here. Only the last entry can be `unknown`.
import { assert } from "../../../../base/assert.js";
import type { CancelSignal } from "../../../../base/cancel.js";
import { isNoSpace } from "../../../../base/no-space.js";
import {
  CommandRefused,
  isBusy,
  NoSpace,
  OutcomeUnknown,
  Overloaded,
  Unavailable,
} from "../../../../library/for-products/errors.js";
import { pause, waitUntil } from "../../../../library/for-products/replicas.js";
import type { StateId } from "../../../blocks/blocks.js";
import type { Entry, PieceEntry } from "../../../blocks/changes/entry.js";
import type { Changes, Piece } from "../../../blocks/changes/overlay.js";
import { type PageReplica, storeOf } from "../machine.js";
import type { Staged } from "../saved/summary.js";
import type { PageStore } from "../store.js";
import { checkOwnRoom, checkRoomOfMajority, roomNeeded } from "./room.js";

/** While the disk is behind, an entry is offered again at this interval, for at most that long. */
const AGAIN_MS = 20;
const PATIENCE_MS = 60_000;

export interface Proposal {
  readonly changes: Changes;
  /** The id of the new state. It must be random, and never be used again. */
  readonly id: StateId;
  /** The tables that may have changed; null for all. */
  readonly tables: readonly string[] | null;
  /** Gives the pieces after the first. No call is in progress when the outcome is known. */
  nextPiece(): Promise<Piece>;
  /** Ends the attempt, unless the last entry has been proposed. */
  readonly signal?: CancelSignal | undefined;
}

/** After any outcome but `applied` and `unknown`, nothing has been written, and nothing will be. */
export type Outcome =
  | { readonly kind: "applied" }
  | { readonly kind: "skipped" }
  | { readonly kind: "unknown"; readonly error: Error }
  | { readonly kind: "noRoom"; readonly message: string }
  | { readonly kind: "refused"; readonly error: unknown };

export async function commit(replica: PageReplica, proposal: Proposal): Promise<Outcome> {
  const outcome = await proposeAll(replica, proposal).then(
    (isApplied): Outcome => ({ kind: isApplied ? "applied" : "skipped" }),
    outcomeOf,
  );
  if (stagedIn(replica)?.id === proposal.id) void abort(replica, proposal.id);
  return outcome;
}

function outcomeOf(error: unknown): Outcome {
  if (error instanceof OutcomeUnknown) return { kind: "unknown", error };
  // If the fault is in this replica's memory, the others have applied the entry.
  if (error instanceof CommandRefused)
    return { kind: "unknown", error: new OutcomeUnknown(error.message, { cause: error }) };
  if (error instanceof NoSpace || isNoSpace(error)) return { kind: "noRoom", message: error.message };
  return { kind: "refused", error };
}

async function proposeAll(replica: PageReplica, proposal: Proposal): Promise<boolean> {
  const { changes, id, tables, signal } = proposal;
  const base = changes.base.id;
  const store = storeOf(replica);
  assert(
    store !== null && id !== base,
    "a transaction leads from a state of this replica to a new id (rule 1)",
  );
  const room = roomNeeded(changes, store.sizes);
  if (room > 0) checkOwnRoom(replica, room);
  let piece = changes.first;
  if (!piece.isLast) await checkRoomOfMajority(replica, room);
  let number = 0;
  for (; !piece.isLast; number += 1) {
    await untilSaved(replica, store);
    // Only one is in flight, because a change of leader can reorder commands. The next one is encoded meanwhile.
    const [staged, next] = await Promise.allSettled([
      stage(replica, { kind: "piece", id, base, number, patches: piece.patches }, signal),
      proposal.nextPiece(),
    ]);
    if (staged.status === "rejected") throw staged.reason;
    if (!staged.value) return false;
    if (next.status === "rejected") throw next.reason;
    piece = next.value;
  }
  // The machine sets the time when it encodes the entry.
  const ending = { time: 0, size: changes.size, grows: room > 0, tables };
  return propose(replica, { kind: "commit", id, base, number, patches: piece.patches, ...ending }, signal);
}

/** Holds a piece back well before execution would pause, so that a replica with a slower disk still answers reads. */
async function untilSaved(replica: PageReplica, store: PageStore): Promise<void> {
  const mayGoOn = (): boolean => !store.isBehind || replica.lackOfSpace !== null;
  const deadline = replica.clock.now() + PATIENCE_MS;
  while (replica.isOpen && !mayGoOn() && replica.clock.now() < deadline) await pause(replica, AGAIN_MS);
}

async function stage(
  replica: PageReplica,
  entry: PieceEntry,
  signal: CancelSignal | undefined,
): Promise<boolean> {
  try {
    return await propose(replica, entry, signal);
  } catch (error) {
    if (!(error instanceof OutcomeUnknown)) throw error;
    throw new Unavailable(`nothing was written, because part of the transaction was lost: ${error.message}`);
  }
}

export async function propose(
  replica: PageReplica,
  entry: Entry,
  signal?: CancelSignal,
  patienceMs = PATIENCE_MS,
): Promise<boolean> {
  const deadline = replica.clock.now() + patienceMs;
  for (;;) {
    if (signal?.aborted) throw signal.reason;
    try {
      return await replica.propose(entry);
    } catch (error) {
      if (!(error instanceof Overloaded) || replica.clock.now() >= deadline) throw error;
      const { lackOfSpace } = replica;
      if (lackOfSpace !== null) throw lackOfSpace;
    }
    await pause(replica, AGAIN_MS);
  }
}

function stagedIn(replica: PageReplica): Staged | null {
  return replica.isReadable ? (storeOf(replica)?.state.summary.staged ?? null) : null;
}

/** Resolves with whether the log has taken it. If pieces stay behind, `discardAbandoned` tries again. */
export async function abort(replica: PageReplica, id: StateId): Promise<boolean> {
  try {
    await propose(replica, { kind: "abort", id });
    return true;
  } catch (error) {
    if (!isBusy(error) && !(error instanceof NoSpace))
      replica.report("the pieces of an unfinished transaction cannot be discarded", error);
    return false;
  }
}

/** Runs until the replica stops. The leader frees the space of pieces whose writer has gone (rule 6). */
export async function discardAbandoned(replica: PageReplica): Promise<void> {
  await waitUntil(replica, () => replica.isReadable);
  const store = storeOf(replica);
  while (store !== null && replica.isOpen) {
    const staged = stagedIn(replica);
    await pause(replica, store.sizes.abandonedMs);
    if (staged !== null && staged === stagedIn(replica) && replica.leadingBallot !== 0)
      await abort(replica, staged.id);
  }
}
