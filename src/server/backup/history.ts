// The contents of a store as a list of changes, and the steps that add them to another store. Snapshots of etcd,
// backups that are restored to an earlier revision, and migrations all go this way.
import type { KeyValue } from "../../transport/proto/gen/kv.js";
import { type MigrationLease, MigrationStep } from "../../transport/proto/gen/migration.js";
import { encodeAccountChange } from "../kv/state/account-codec.js";
import type { AccountChange } from "../kv/state/accounts.js";
import { FIRST_REVISION } from "../kv/state/mvcc-store.js";

/** A step ends with the revision in which it reaches this size. Executing it then takes a few milliseconds. */
export const STEP_BYTES = 512 << 10;
/** What a change counts besides its key and value. */
const CHANGE_BYTES = 256;

export interface History {
  readonly revision: number;
  /** 0 or less if nothing was compacted. */
  readonly compactRevision: number;
  readonly leases: readonly MigrationLease[];
  /** Empty if there has never been a user or a role. */
  readonly accounts: readonly AccountChange[];
  /** Reads them from the file, in the order in which they happened. Version 0 is a deletion. Throws `BadBackup`. */
  changes(): Iterable<KeyValue> | AsyncIterable<KeyValue>;
}

export function stepWith(fields: Partial<MigrationStep>): MigrationStep {
  return { ...MigrationStep.fromPartial({}), ...fields };
}

/** The steps from revision `after` to that of the history. The last one is there even if it has no changes. */
export async function* stepsOf(
  history: Pick<History, "revision" | "compactRevision" | "changes">,
  after: number,
): AsyncGenerator<MigrationStep> {
  const compactRevision = Math.max(0, history.compactRevision);
  let step = stepWith({ after, revision: after, compactRevision });
  let bytes = 0;
  for await (const change of history.changes()) {
    if (change.modRevision <= after) continue;
    if (change.modRevision > history.revision) break;
    if (bytes >= STEP_BYTES && change.modRevision > step.revision) {
      yield step;
      step = stepWith({ after: step.revision, compactRevision });
      bytes = 0;
    }
    step.changes.push(change);
    step.revision = change.modRevision;
    bytes += CHANGE_BYTES + change.key.length + change.value.length;
  }
  yield { ...step, revision: history.revision };
}

/** The step that follows the last change. */
export function lastStepOf({ revision, leases, accounts }: Omit<History, "changes">): MigrationStep {
  return stepWith({
    after: revision,
    revision,
    leases: { all: [...leases] },
    accounts: accounts.map(encodeAccountChange),
  });
}

/** All steps, for an empty store. */
export async function* allStepsOf(history: History): AsyncGenerator<MigrationStep> {
  yield* stepsOf(history, FIRST_REVISION);
  yield lastStepOf(history);
}
