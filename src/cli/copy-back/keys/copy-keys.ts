// Copies keys from a backup into a live cluster, some at a time.
// Rule: it only puts, and only if the key still has the revision at which it was compared.
import type { KeyValue } from "../../../transport/proto/gen/kv.js";
import {
  Compare_CompareResult,
  Compare_CompareTarget,
  KVDefinition,
  TxnRequest,
} from "../../../transport/proto/gen/rpc.js";
import type { Connection } from "../../etcd/client/connection.js";
import { CommandFailed } from "../../failures.js";
import { counted } from "../../format/counted.js";
import { quote } from "../../format/go-quote.js";
import { bytesOfText } from "../../format/utf8.js";
import type { CopyOptions } from "../options.js";
import { countOf, type Report, VERDICTS, type Verdict } from "../report.js";
import { keysIn } from "./backup-keys.js";

export interface KeyOptions extends CopyOptions {
  readonly prefix: string;
  readonly maxTxnOps: number;
}

export type Cluster = Pick<Connection, "read" | "write">;

interface Compared {
  readonly old: KeyValue;
  /** Of the live key, or 0 if there is none. */
  readonly modRevision: number;
  verdict: Verdict;
}

const BATCH_BYTES = 256 << 10;

export async function copyKeys(file: string, cluster: Cluster, options: KeyOptions): Promise<Report> {
  const prefix = bytesOfText(options.prefix);
  options.onProgress({ text: "reading the backup" });
  const keys = await keysIn(file, prefix);
  const groups = VERDICTS.map((verdict) => ({
    place: quote(prefix),
    verdict,
    cause: "",
    count: 0,
    listed: [] as string[],
  }));
  let mayHaveWritten = false;
  try {
    for await (const batch of batchesOf(keys.read(), options.maxTxnOps)) {
      const compared = await compare(cluster, batch, options);
      const due = compared.filter(({ verdict }) => verdict === "insert" || verdict === "overwrite");
      if (options.apply && due.length > 0) {
        mayHaveWritten = true;
        await put(cluster, due);
      }
      for (const { old, verdict } of compared) {
        const group = groups[VERDICTS.indexOf(verdict)]!;
        group.count += 1;
        if (verdict !== "equal" && group.count <= options.list) group.listed.push(quote(old.key));
      }
      const percent = Math.floor((100 * countOf(groups, ...VERDICTS)) / keys.count);
      options.onProgress({
        text: `${options.apply ? "copying" : "comparing"} ${counted(keys.count, "key")}`,
        percent,
      });
    }
  } catch (error) {
    if (!(error instanceof CommandFailed && mayHaveWritten)) throw error;
    throw new CommandFailed(
      `${error.message}. Some keys may have been written; it is safe to run the command again`,
      error.status,
    );
  }
  const notes = countOf(groups, "differs") > 0 ? ["--overwrite replaces the keys that differ."] : [];
  const overwritten = countOf(groups, "overwrite");
  const warnings =
    overwritten > 0 ? [`--overwrite replaces the live values of ${counted(overwritten, "key")}.`] : [];
  return { unit: "key", groups: groups.filter(({ count }) => count > 0), createdTables: [], warnings, notes };
}

async function* batchesOf(keys: AsyncIterable<KeyValue>, maxKeys: number): AsyncIterable<KeyValue[]> {
  let batch: KeyValue[] = [];
  let bytes = 0;
  for await (const one of keys) {
    const size = 2 * one.key.length + one.value.length;
    if (batch.length === maxKeys || (batch.length > 0 && bytes + size > BATCH_BYTES)) {
      yield batch;
      batch = [];
      bytes = 0;
    }
    batch.push(one);
    bytes += size;
  }
  if (batch.length > 0) yield batch;
}

async function compare(
  cluster: Cluster,
  batch: readonly KeyValue[],
  options: KeyOptions,
): Promise<Compared[]> {
  const request = TxnRequest.fromPartial({ success: batch.map(({ key }) => ({ requestRange: { key } })) });
  const { responses } = await cluster.read(KVDefinition, KVDefinition.methods.txn, request);
  return batch.map((old, i) => {
    const [live] = responses[i]!.responseRange!.kvs;
    return { old, modRevision: live?.modRevision ?? 0, verdict: verdictOf(old, live, options) };
  });
}

function verdictOf(old: KeyValue, live: KeyValue | undefined, { overwrite }: KeyOptions): Verdict {
  // Without its lease, a lock or a registration would stay for ever.
  if (old.lease !== 0n) return "hadLease";
  if (live === undefined) return "insert";
  if (live.lease !== 0n) return "hasLease";
  if (Buffer.compare(old.value, live.value) === 0) return "equal";
  return overwrite ? "overwrite" : "differs";
}

/** Changes the verdict of each key that was written since the comparison, and puts the others. */
async function put(cluster: Cluster, keys: readonly Compared[]): Promise<void> {
  const request = TxnRequest.fromPartial({
    compare: keys.map(({ old: { key }, modRevision }) => ({
      key,
      target: Compare_CompareTarget.MOD,
      result: Compare_CompareResult.EQUAL,
      modRevision,
    })),
    success: keys.map(({ old: { key, value } }) => ({ requestPut: { key, value } })),
  });
  const { succeeded } = await cluster.write(KVDefinition, KVDefinition.methods.txn, request);
  if (succeeded) return;
  if (keys.length === 1) keys[0]!.verdict = "changed";
  else for (const key of keys) await put(cluster, [key]);
}
