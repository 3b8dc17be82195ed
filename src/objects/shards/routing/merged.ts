// Merges the listings of the shards into one, in the order of their UTF-8 bytes.

interface Head {
  readonly id: string;
  readonly bytes: Buffer;
  readonly rest: AsyncIterator<string>;
}

export async function* merged(listings: readonly AsyncIterator<string>[]): AsyncGenerator<string> {
  const heads: Head[] = [];
  const advance = async (rest: AsyncIterator<string>): Promise<void> => {
    const { done, value: id } = await rest.next();
    if (done === true) return;
    const bytes = Buffer.from(id);
    heads.splice(heads.findLastIndex((head) => head.bytes.compare(bytes) > 0) + 1, 0, { id, bytes, rest });
  };
  await Promise.all(listings.map(advance));
  for (let head = heads.pop(); head !== undefined; head = heads.pop()) {
    yield head.id;
    await advance(head.rest);
  }
}
