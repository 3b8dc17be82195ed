// Runs the first step of a machine's snapshot at once. The body of `async *snapshot()` would otherwise begin only when
// the first chunk is read, and by then later commands have changed the state. Rule: whoever does not read the result to
// its end calls `return`, because the machine may hold on to the state of that moment.

/** Call this in the same turn as `snapshot`. A failure of the first step is thrown to whoever reads the first chunk. */
export function begun(chunks: AsyncIterable<Uint8Array>): AsyncIterableIterator<Uint8Array> {
  const source = chunks[Symbol.asyncIterator]();
  let first: Promise<IteratorResult<Uint8Array>> | null = (async () => source.next())();
  // It may fail long before anybody reads, and a snapshot that is never read has no use for its failure.
  const settled = Promise.allSettled([first]).then(() => {});
  const iterator = {
    next(): Promise<IteratorResult<Uint8Array>> {
      const step = first ?? source.next();
      first = null;
      return step;
    },
    async return(): Promise<IteratorResult<Uint8Array>> {
      first = null;
      // An iterator that is no generator may not expect a call while another is in progress.
      await settled;
      return (await source.return?.()) ?? { done: true, value: undefined };
    },
    [Symbol.asyncIterator]: () => iterator,
  };
  return iterator;
}
