// Lists as Kubernetes does. The client's `scan` would choose the size of the pages itself.
import type { Client, KeyValue } from "../../../src/client/index.js";
import { PAGE_SIZE } from "./steps.js";

/** All pages show the revision of the first. `prefix` must end with an ASCII character. */
export async function* pagesOf(client: Client, prefix: string): AsyncGenerator<readonly KeyValue[]> {
  const to = prefix.slice(0, -1) + String.fromCharCode(prefix.charCodeAt(prefix.length - 1) + 1);
  let revision: number | undefined;
  for (let from = prefix; ;) {
    const page = await client.list({ from, to }, { limit: PAGE_SIZE, revision });
    yield page.kvs;
    if (!page.more) return;
    revision ??= page.revision;
    from = `${page.kvs.at(-1)!.key}\0`;
  }
}
