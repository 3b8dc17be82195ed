// Executes a route's log on its backup, with the executor that replicas use. Rule: unlike a restore, it starts from
// the backup's own sessions and roster. So a command that was chosen twice runs once, and by the rules of its time.

import { assert } from "../../../base/assert.js";
import { isForeseen, messageOf } from "../../../base/thrown.js";
import { versionInForce } from "../../../paxos/cluster/roster.js";
import { Sessions } from "../../../paxos/cluster/sessions.js";
import type { Slot } from "../../../paxos/terms/ballot.js";
import type { ChosenEntry } from "../../../paxos/terms/message.js";
import type { StateMachine } from "../../machine/machine.js";
import { MachineMismatch } from "../../machine/machine.js";
import { BadBackup } from "../../replica/snapshots/bad-backup.js";
import { checkReplay, replay } from "../../replica/startup/replay.js";
import { loneExecutor } from "../../replica/startup/survivor.js";
import type { StateMeta } from "../../replica/state/meta.js";
import { decodeMeta } from "../../replica/state/meta.js";
import { DataDirectoryError } from "../../wal/data-directory-error.js";
import type { Chunks } from "../backup/destination.js";
import { NodeClock } from "../node-clock.js";
import type { BackupStream } from "./backup-stream.js";
import type { Route } from "./route.js";

/** The state is saved in between, so that a long log does not fill the memory. */
const UNSAVED_BYTES = 16 << 20;

export interface Replayed {
  readonly meta: Uint8Array;
  readonly state: Chunks;
  /** Up to this slot, a digest has shown that the replay gives the state that the cluster had. */
  readonly checkedUpTo: Slot;
}

/** `machine` is open and empty. `onProgress` gets the last slot that has been executed. */
export async function replayRoute<C, R, Q, A>(
  machine: StateMachine<C, R, Q, A>,
  backup: BackupStream | null,
  route: Route,
  onProgress: (slot: Slot) => void = () => {},
): Promise<Replayed> {
  const { durable } = machine;
  const clock = new NodeClock();
  if (durable !== undefined && durable.held().slot > 0)
    throw new DataDirectoryError(
      "the state machine already has a state on disk, which a rewind would replace: open it in the folder that the function in machine is given",
    );
  machine.control?.first?.attach();
  const meta =
    backup === null ? { sessions: new Sessions(), noted: null } : await load(machine, backup, route);
  let entries: readonly ChosenEntry[] = [];
  const read = async (from: Slot): Promise<ChosenEntry[]> => entries.filter(({ slot }) => slot >= from);
  const executor = loneExecutor(machine, route.start.slot, meta, read, clock);
  const pause = async (): Promise<void> => {
    const isDue = durable !== undefined && durable.uncommittedBytes() > UNSAVED_BYTES;
    if (isDue && !executor.isInSlot && !executor.isDigesting)
      await durable.commit(executor.appliedUpTo, executor.meta());
    onProgress(executor.appliedUpTo);
    await new Promise<void>((resolve) => clock.soon(resolve));
  };
  const hasDigest = machine.digest !== undefined || machine.digestInSteps !== undefined;
  let checkedUpTo = route.start.slot;
  for await (const part of route.parts()) {
    entries = part.entries;
    const upTo = Math.min(route.slot, entries.at(-1)?.slot ?? 0);
    const before = executor.appliedUpTo;
    const check = await checkReplay(executor, part.digests, upTo, pause);
    if (check.unmatched !== null) throw differs(checkedUpTo, check.unmatched.slot);
    if (hasDigest && check.checkedUpTo > before) checkedUpTo = check.checkedUpTo;
    await replay(executor, upTo, pause);
  }
  assert(executor.appliedUpTo === route.slot, "a route has every slot up to its end");
  if (durable !== undefined && durable.held().slot < route.slot)
    await durable.commit(route.slot, executor.meta());
  return { meta: executor.meta(), state: stateOf(machine, versionInForce(executor.roster)), checkedUpTo };
}

async function load<C, R, Q, A>(
  machine: StateMachine<C, R, Q, A>,
  backup: BackupStream,
  route: Route,
): Promise<StateMeta> {
  const { slot, sum } = route.start;
  const meta = decodeMeta(backup.meta);
  if (meta === null || backup.slot !== slot || (sum !== undefined && meta.history?.sumAt(slot) !== sum))
    throw new BadBackup(
      `${route.backup} is not the backup that its archived log begins with: put the original back`,
    );
  try {
    await machine.restore(backup.state, backup.meta);
  } catch (error) {
    if (isForeseen(error)) throw error;
    throw new BadBackup(
      `${route.backup} does not contain a state of this state machine: ${messageOf(error)}`,
      { cause: error },
    );
  }
  await machine.durable?.commit(slot, backup.meta);
  return meta;
}

export async function* stateOf<C, R, Q, A>(
  machine: StateMachine<C, R, Q, A>,
  protocolVersion: number,
): Chunks {
  if (machine.durable !== undefined) yield* machine.snapshot(protocolVersion);
  else yield* machine.snapshotInSteps?.(protocolVersion) ?? machine.snapshot();
}

function differs(checkedUpTo: Slot, slot: Slot): MachineMismatch {
  return new MachineMismatch(
    `executing the log up to slot ${slot} gives another state than the cluster had: rewind with the program and the version of Node.js of that time, or to slot ${checkedUpTo}`,
  );
}
