// What the leader looks after once a minute: the results that are kept for the sake of an effect, notes that expire,
// and work that a wrong clock has put off.
import type { PlatformSignal } from "../../../base/cancel.js";
import { pause } from "../../../library/for-products/replicas.js";
import { SET_ASIDE_UNTIL } from "../../machine/run/failures.js";
import { LONGEST_RETRY_MS } from "../../machine/run/run.js";
import { LONGEST_PAUSE_MS } from "../../machine/run/suspect-effects.js";
import { isTransientNote, noteOf, type Pin } from "../../store/message-records.js";
import { beforeTime, type DuePlace, type DueRow } from "../../store/table.js";
import type { Cluster } from "../backend.js";
import type { Group } from "../group.js";
import { backOff } from "./due-work.js";

const PAUSE_MS = 60_000;
const PAGE_ROWS = 256;

/** Resolves when `term` ends. */
export async function keepHouse(group: Group, cluster: Cluster, term: PlatformSignal): Promise<void> {
  const { replica } = group;
  while (!term.aborted && replica.isOpen) {
    try {
      await redate(group, "effects");
      await redate(group, "inboxes");
      if ((await reviewNotes(group, cluster)) < PAGE_ROWS) await pause(replica, PAUSE_MS, term);
    } catch (error) {
      await backOff(group, error, term);
    }
  }
}

/** After `resetTime` or a restore, a row may be due later than any retry. */
async function redate({ replica, objects, runner }: Group, table: "effects" | "inboxes"): Promise<void> {
  const isTooLate = ({ id, due }: DueRow): boolean =>
    due !== SET_ASIDE_UNTIL &&
    (!objects.store.held.paused.has(id) || due > replica.wallNow() + 2 * LONGEST_PAUSE_MS);
  let after: DuePlace | undefined = beforeTime(Math.ceil(replica.wallNow() + 2 * LONGEST_RETRY_MS));
  while (after !== undefined && after.due < SET_ASIDE_UNTIL) {
    const rows: DueRow[] = replica.withState(() => objects.store.database[table].nextDue(PAGE_ROWS, after));
    const late = replica.withState(() => rows.filter(isTooLate));
    await Promise.all(late.map(({ id }) => runner.perform({ kind: "redate", table, id })));
    after = rows[PAGE_ROWS - 1];
  }
}

/** Resolves with how many were due. */
async function reviewNotes(group: Group, cluster: Cluster): Promise<number> {
  const { replica, objects, runner } = group;
  const rows = replica.withState(() => objects.store.database.notes.nextDue(PAGE_ROWS));
  const ids = rows.filter(({ due }) => due <= replica.wallNow()).map(({ id }) => id);
  await Promise.all(ids.filter(isTransientNote).map((id) => runner.perform({ kind: "dropNote", id })));
  await reviewPins(
    group,
    cluster,
    ids.filter((id) => !isTransientNote(id)),
  );
  return ids.length;
}

/** The id of an effect does not say which shard has it, so all are asked. */
async function reviewPins(
  { replica, objects, runner }: Group,
  cluster: Cluster,
  ids: readonly string[],
): Promise<void> {
  if (ids.length === 0) return;
  const pins = replica.withState(() =>
    ids.map((id) => ({ id, effects: noteOf<Pin>(objects.store, id)?.effects ?? [] })),
  );
  const pendingEffects = [...new Set(pins.flatMap(({ effects }) => effects))];
  const answers = Array.from({ length: cluster.shards }, (_, shard) =>
    cluster.inspect(shard, { pendingEffects }),
  );
  const pending = new Set((await Promise.all(answers)).flat());
  await Promise.all(
    pins.map(({ id, effects }) =>
      runner.perform({
        kind: "reviewPin",
        id,
        isEffectPending: effects.some((effect) => pending.has(effect)),
      }),
    ),
  );
}
