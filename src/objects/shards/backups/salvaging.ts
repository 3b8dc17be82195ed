// Fetches whatever survives of the shards, for `snapshot({ local: true })`. It needs no majority of any group.
// Rule: a shard is left out only if no copy of it can be read. If one can, and its transfer fails, so does the backup.
import { messageOf } from "../../../base/thrown.js";
import type { BackupCaveats } from "../../machine/caveats.js";
import { type CopyStream, type CopyStreams, ShardNotSaved } from "./copy-streams.js";
import { download, fetchCurrent, leadingCopy } from "./fetching.js";

interface Survivor {
  readonly stream: CopyStream;
  /** Its state has the commands up to this slot. */
  readonly slot: number;
}

export async function salvage(
  streams: CopyStreams,
  shards: readonly number[],
  folder: string,
): Promise<BackupCaveats> {
  // After a restart, the copies need time to start and the nodes to connect. Otherwise shards would seem to be gone.
  const haveLeaders = (): boolean => shards.every((shard) => leadingCopy(streams, shard) !== undefined);
  await streams.until(haveLeaders, streams.options.requestTimeoutMs);
  const stale: number[] = [];
  const missing: number[] = [];
  for (const shard of shards) {
    if ((await failureOf(fetchCurrent(streams, shard, folder))) === null) continue;
    if (await fetchBestSurvivor(streams, shard, folder)) stale.push(shard);
    else missing.push(shard);
  }
  return { stale, missing };
}

/** Other errors are those of this node, such as a full disk, and no other copy would help. */
async function failureOf(work: Promise<void>): Promise<ShardNotSaved | null> {
  try {
    await work;
    return null;
  } catch (error) {
    if (error instanceof ShardNotSaved) return error;
    throw error;
  }
}

/** Resolves with false if there is none. */
async function fetchBestSurvivor(streams: CopyStreams, shard: number, folder: string): Promise<boolean> {
  const opened = streams.copiesOf(shard).map((copy) => streams.open(copy, { kind: "salvage" }));
  try {
    let failure: ShardNotSaved | null = null;
    for (const { stream, slot } of await mostAdvancedFirst(streams, opened)) {
      failure = await failureOf(stream.next().then((first) => download(stream, first, folder)));
      if (failure === null) return true;
      streams.options.hub.warn({
        text: `the backup does without the copy of shard ${shard} on node ${stream.copy.node}, which is at slot ${slot}: ${messageOf(failure.cause)}`,
      });
    }
    if (failure !== null) throw failure;
    return false;
  } finally {
    for (const stream of opened) stream.end();
  }
}

/** Those that have a state. A copy that cannot be read is reported, because its files may still be of use. */
async function mostAdvancedFirst(
  { options }: CopyStreams,
  opened: readonly CopyStream[],
): Promise<Survivor[]> {
  const survivors: Survivor[] = [];
  const ask = async (stream: CopyStream): Promise<void> => {
    const slot = (await stream.next()) as number;
    if (slot > 0) survivors.push({ stream, slot });
  };
  for (const stream of opened) {
    const failure = await failureOf(ask(stream));
    if (failure === null) continue;
    options.hub.warn({
      text: `the backup does without a copy of shard ${stream.copy.shard}: ${messageOf(failure.cause)}`,
    });
  }
  return survivors.sort((a, b) => b.slot - a.slot);
}
