// Brings the snapshots of shards with a majority to the node that makes a backup.
// Rule: a snapshot of one instant is asked for only when every shard has answered its first mark (H10).
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { sleep } from "../../../base/wait.js";
import { Unavailable } from "../../../library/for-products/errors.js";
import { decodePiece } from "../mesh/message-format.js";
import type { BackupRequest } from "../mesh/messages.js";
import type { CopyReport } from "../mesh/reports.js";
import { bestFirst, whyUnreachable } from "../routing/to-shard.js";
import { type CopyStream, type CopyStreams, ShardNotSaved } from "./copy-streams.js";

const MOST_ATTEMPTS = 12;
/** The documents promise this for a healthy cluster. */
const FIRST_HOLD_MS = 80;

/** Where the snapshot of a shard is put. */
export function fetchedPath(folder: string, shard: number): string {
  return join(folder, `shard-${shard}`);
}

/** Writes the pieces of a snapshot to its file. `first` is the first of them, which the caller has taken. */
export async function download(stream: CopyStream, first: unknown, folder: string): Promise<void> {
  const path = fetchedPath(folder, stream.copy.shard);
  for (let value = first; ; value = await stream.next()) {
    const { offset, total, bytes } = decodePiece(value);
    await writeFile(path, bytes, { flag: offset === 0 ? "w" : "a" });
    if (offset + bytes.length === total) return;
  }
}

/** The copy that the shard's calls go to; undefined if the shard has no leader. */
export function leadingCopy(streams: CopyStreams, shard: number): CopyReport | undefined {
  return bestFirst(streams.copiesOf(shard), streams.view.self).find(({ leader }) => leader !== 0);
}

function openAtLeader(streams: CopyStreams, shard: number, request: BackupRequest): CopyStream {
  const copy = leadingCopy(streams, shard);
  if (copy === undefined)
    throw new ShardNotSaved(shard, new Unavailable(whyUnreachable(streams.view, shard)));
  return streams.open(copy, request);
}

/** One attempt to get a snapshot with every command that the shard has acknowledged. */
export async function fetchCurrent(streams: CopyStreams, shard: number, folder: string): Promise<void> {
  const stream = openAtLeader(streams, shard, { kind: "snapshot" });
  try {
    await download(stream, await stream.next(), folder);
  } finally {
    stream.end();
  }
}

export function fetchOneInstant(
  streams: CopyStreams,
  shards: readonly number[],
  folder: string,
): Promise<void> {
  const longestHoldMs = Math.max(FIRST_HOLD_MS, streams.options.electionMs);
  return persist(streams, shards, (failures) => {
    // A busy cluster with slow disks or links would spoil every attempt with a short hold.
    const holdMs = Math.min(FIRST_HOLD_MS * 2 ** Math.floor(failures / 2), longestHoldMs);
    return attemptOneInstant(streams, shards, holdMs, folder);
  });
}

/** `host/backup-values.ts` has the other side. */
async function attemptOneInstant(
  streams: CopyStreams,
  shards: readonly number[],
  holdMs: number,
  folder: string,
): Promise<void> {
  const opened: CopyStream[] = [];
  try {
    for (const shard of shards) opened.push(openAtLeader(streams, shard, { kind: "instant", holdMs }));
    await Promise.all(opened.map((stream) => stream.next()));
    // This is the instant: every shard has its first mark, and none has its second.
    const firstPieces = opened.map((stream) => stream.next());
    // A copy that is still writing this attempt's snapshot would begin that of the next one too late.
    await Promise.allSettled(firstPieces);
    const pieces = await Promise.all(firstPieces);
    // One transfer at a time leaves room for calls on the connections.
    for (const [i, stream] of opened.entries()) await download(stream, pieces[i], folder);
  } finally {
    for (const stream of opened) stream.end();
  }
}

/** Repeats `attempt` after failures that may pass. It gives up at once on a shard that gets no leader. */
async function persist(
  streams: CopyStreams,
  shards: readonly number[],
  attempt: (failures: number) => Promise<void>,
): Promise<void> {
  const { clock, electionMs, requestTimeoutMs, randomHex } = streams.options;
  const haveLeaders = (): boolean => shards.every((shard) => leadingCopy(streams, shard) !== undefined);
  for (let failures = 0; ; failures += 1) {
    await streams.until(haveLeaders, requestTimeoutMs);
    const isLast = !haveLeaders() || failures === MOST_ATTEMPTS - 1;
    try {
      return await attempt(failures);
    } catch (error) {
      if (isLast || !(error instanceof ShardNotSaved && error.mayPass)) throw error;
    }
    // The pause is random, so that two backups do not spoil each other again.
    await sleep(clock, (electionMs * Number.parseInt(randomHex(1), 16)) / 256, streams.signal);
  }
}
