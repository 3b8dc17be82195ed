// The text by which a client continues its stream. Outside a transaction it has the stream's state, so that the stream
// outlives a pause and a restart: some clients never open another. It grants nothing that the client's SQL could not.
import type { Settings } from "../sessions/call.js";

export interface IdleState {
  readonly settings: Settings;
  readonly hasInserted: boolean;
}

const WITH_STATE = /^[\da-f]{1,64}\.([01])\.([01])\.(-?\d{1,19})$/;

/** `state` is null in a transaction, which must not go on in autocommit if it is lost. */
export function batonOf(id: string, state: IdleState | null): string {
  if (state === null) return id;
  const { hasForeignKeys, rowid } = state.settings;
  return [id, Number(hasForeignKeys), Number(state.hasInserted), rowid].join(".");
}

/** Null if it has none. */
export function stateIn(baton: string): IdleState | null {
  const [, keys, inserted, rowid] = WITH_STATE.exec(baton) ?? [];
  if (rowid === undefined) return null;
  return {
    settings: { hasForeignKeys: keys === "1", rowid: BigInt.asIntN(64, BigInt(rowid)) },
    hasInserted: inserted === "1",
  };
}
