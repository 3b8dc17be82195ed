// What a stream keeps between statements, as plain data. It is set on whichever connection runs the next one.
import { REMEMBERED_PRAGMAS } from "./remembered-pragmas.js";

export interface StreamValues {
  /** Those of `STREAM_PRAGMAS` that differ from their default, and the `REMEMBERED_PRAGMAS` that were set. */
  readonly pragmas: Readonly<Record<string, number>>;
  readonly rowid: bigint;
  readonly changes: bigint;
  readonly totalChanges: bigint;
  /** Until then, `last_insert_rowid()` and `changes()` can only be meant for an earlier stream. */
  readonly hasInserted: boolean;
  readonly hasWritten: boolean;
}

export const NEW_STREAM: StreamValues = {
  pragmas: {},
  rowid: 0n,
  changes: 0n,
  totalChanges: 0n,
  hasInserted: false,
  hasWritten: false,
};

/** A connection that lasts has no earlier stream, so `changes()` and `last_insert_rowid()` are never refused. */
export const NEW_CONNECTION: StreamValues = { ...NEW_STREAM, hasInserted: true, hasWritten: true };

/** The settings of a connection, with their defaults. As in libSQL, foreign keys are on. */
export const STREAM_PRAGMAS: ReadonlyMap<string, number> = new Map(
  Object.entries({
    analysis_limit: 0,
    automatic_index: 1,
    busy_timeout: 0,
    case_sensitive_like: 0,
    cell_size_check: 0,
    count_changes: 0,
    defer_foreign_keys: 0,
    empty_result_callbacks: 0,
    foreign_keys: 1,
    full_column_names: 0,
    ignore_check_constraints: 0,
    legacy_alter_table: 0,
    query_only: 0,
    read_uncommitted: 0,
    recursive_triggers: 0,
    reverse_unordered_selects: 0,
    secure_delete: 0,
    short_column_names: 1,
    trusted_schema: 1,
  }),
);

export function withForeignKeys(values: StreamValues, areOn: boolean): StreamValues {
  const { foreign_keys: _before, ...others } = values.pragmas;
  return { ...values, pragmas: areOn ? others : { ...others, foreign_keys: 0 } };
}

const AS_TEXT = /^([01])([01])\.(-?\d{1,19})\.(\d{1,18})\.(\d{1,18})((?:\.[a-z_]+=\d{1,10})*)$/;
/**
 * Replicas and clients of 0.7.0 refuse a name that they do not know, but of a repeated one they take the last value. So
 * a remembered pragma is written as two further values of this one, before its own: its position, and its 32 bits.
 */
const CARRIER = "count_changes";

export function encodeValues({
  pragmas,
  rowid,
  changes,
  totalChanges,
  hasInserted,
  hasWritten,
}: StreamValues): string {
  const carried = REMEMBERED_PRAGMAS.flatMap((name, i) => (name in pragmas ? [i, pragmas[name]! >>> 0] : []));
  const own = Object.entries(carried.length === 0 ? pragmas : { [CARRIER]: 0, ...pragmas });
  const settings = [
    ...carried.map((value) => `${CARRIER}=${value}`),
    ...own.filter(([name]) => STREAM_PRAGMAS.has(name)).map(([name, value]) => `${name}=${value}`),
  ];
  return [`${Number(hasInserted)}${Number(hasWritten)}`, rowid, changes, totalChanges, ...settings].join(".");
}

/** The text comes from a client. Null if it is not valid. */
export function decodeValues(text: string): StreamValues | null {
  const [, inserted, written, rowid, changes, totalChanges, rest] = AS_TEXT.exec(text) ?? [];
  if (rest === undefined) return null;
  const settings = rest
    .split(".")
    .slice(1)
    .map((setting) => setting.split("="));
  if (!settings.every(([name]) => STREAM_PRAGMAS.has(name!))) return null;
  const pragmas: Record<string, number> = Object.fromEntries(
    settings.map(([name, value]) => [name, Number(value)]),
  );
  if (pragmas[CARRIER] === 0) delete pragmas[CARRIER];
  const carried = settings.filter(([name]) => name === CARRIER).map(([, value]) => Number(value));
  for (let i = 0; i + 2 < carried.length; i += 2) {
    // A later release may remember more.
    const name = REMEMBERED_PRAGMAS[carried[i]!];
    if (name !== undefined) pragmas[name] = carried[i + 1]! | 0;
  }
  return {
    pragmas,
    rowid: BigInt.asIntN(64, BigInt(rowid!)),
    changes: BigInt(changes!),
    totalChanges: BigInt(totalChanges!),
    hasInserted: inserted === "1",
    hasWritten: written === "1",
  };
}
