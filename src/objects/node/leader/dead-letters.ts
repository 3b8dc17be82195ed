// Keeps a shard's dead letters within their limits, by dropping the oldest (O11).
import type { PlatformSignal } from "../../../base/cancel.js";
import { pause, waitUntil } from "../../../library/for-products/replicas.js";
import { DEAD_PREFIX } from "../../store/message-records.js";
import type { ObjectStore } from "../../store/store.js";
import type { Group } from "../group.js";
import { backOff } from "./due-work.js";

const MOST_LETTERS = 10_000;
const MOST_MIB = 64;
const PAUSE_MS = 1000;

/** Resolves when `term` ends. */
export async function limitDeadLetters(group: Group, term: PlatformSignal): Promise<void> {
  const { replica, objects, runner } = group;
  let seen = 0;
  while (!term.aborted && replica.isOpen) {
    await waitUntil(replica, () => group.refusedMessages !== seen, { signal: term });
    try {
      const { refusedMessages } = group;
      const ids = term.aborted ? [] : replica.withState(() => surplusIn(objects.store));
      await Promise.all(ids.map((id) => runner.perform({ kind: "dropNote", id })));
      if (ids.length > 0)
        replica.report(
          `the oldest dead letters are dropped for good (${ids.length}), because a shard keeps at most ${MOST_LETTERS} or ${MOST_MIB} MiB: ` +
            "correct the command that refuses them, and retry or cancel those in pending({ dead: true })",
        );
      seen = refusedMessages;
      await pause(replica, PAUSE_MS, term);
    } catch (error) {
      await backOff(group, error, term);
    }
  }
}

/** The id of a message begins with the time at which it was sent, so the oldest come first. */
function surplusIn({ database: { notes } }: ObjectStore): string[] {
  const letters = notes.sizes(DEAD_PREFIX, "", notes.countIds(DEAD_PREFIX));
  let bytes = letters.reduce((sum, letter) => sum + letter.bytes, 0);
  const surplus: string[] = [];
  for (const letter of letters) {
    if (letters.length - surplus.length <= MOST_LETTERS && bytes <= MOST_MIB << 20) break;
    surplus.push(letter.id);
    bytes -= letter.bytes;
  }
  return surplus;
}
