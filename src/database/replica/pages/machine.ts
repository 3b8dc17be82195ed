// The state machine of `openDatabase`. It knows no SQL: its commands patch the blocks of a file, and their result says
// whether they were applied. It has no queries, because connections read pinned snapshots through `Pages`.
import { SINCE } from "../../../base/protocol-versions.js";
import type { Stamp, StateMachine } from "../../../library/for-products/machines.js";
import type { Replica } from "../../../library/for-products/replicas.js";
import { decodeEntry, type Entry, encodeEntry } from "../../blocks/changes/entry.js";
import { digestOf } from "./saved/summary.js";
import { PageStore, type StoreOptions } from "./store.js";

export type PageReplica = Replica<Entry, boolean, never, never>;

export class PageMachine implements StateMachine<Entry, boolean, never, never> {
  readonly durable: PageStore;
  readonly sharesNothing = true;

  constructor(options: StoreOptions) {
    this.durable = new PageStore(options);
  }

  encode(entry: Entry, stamp?: Stamp): Uint8Array {
    const isStamped = entry.kind === "commit" && stamp !== undefined;
    return encodeEntry(isStamped ? { ...entry, time: this.durable.time.at(stamp.now) } : entry);
  }

  decode(bytes: Uint8Array): Entry {
    return decodeEntry(bytes);
  }

  apply(entry: Entry): boolean {
    return this.durable.apply(entry);
  }

  query(): never {
    throw new TypeError("openDatabase has no queries: use its fetch");
  }

  grows(entry: Entry): boolean {
    return entry.kind === "commit" ? entry.grows : entry.kind === "piece";
  }

  snapshot(protocolVersion = 0): AsyncIterable<Uint8Array> {
    return this.durable.snapshot({ omitsFreePages: protocolVersion >= SINCE.omittedPages });
  }

  /** Only the snapshot of another replica comes with `meta`. */
  restore(chunks: AsyncIterable<Uint8Array>, meta?: Uint8Array): Promise<void> {
    return this.durable.restore(chunks, meta === undefined);
  }

  digest(): number {
    return digestOf(this.durable.state.summary);
  }
}

/** Null for a witness, and until the replica has opened its directory. */
export function storeOf(replica: PageReplica): PageStore | null {
  return replica.hasMachine && replica.machine instanceof PageMachine ? replica.machine.durable : null;
}
