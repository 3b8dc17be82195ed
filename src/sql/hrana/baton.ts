// The text by which a client continues its stream. Outside a transaction it has the stream's state, so that the stream
// outlives a pause and a restart: some clients never open another. It grants nothing that the client's SQL could not.

const OF_TRANSACTION = "-transaction";
const WITH_LOCK = `-locking${OF_TRANSACTION}`;

/** `state` is null in a transaction, which must not go on in autocommit if it is lost. */
export function batonOf(id: string, state: string | null, isInTransaction = false, hasLock = false): string {
  if (isInTransaction) return id + (hasLock ? WITH_LOCK : OF_TRANSACTION);
  return state === null ? id : `${id}.${state}`;
}

/** Null if it has none. */
export function stateIn(baton: string): string | null {
  return /^[\da-f]{1,64}\.(.{1,1000})$/.exec(baton)?.[1] ?? null;
}

/** With such a baton, only the end of the transaction can commit anything. Releases before 0.7.0 give none. */
export function isOfTransaction(baton: string): boolean {
  return baton.endsWith(OF_TRANSACTION);
}

/** Whether the transaction had the write lock when it got this baton. Its next request must not wait for writers. */
export function holdsLock(baton: string): boolean {
  return baton.endsWith(WITH_LOCK);
}
