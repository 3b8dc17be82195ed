// Keeps an old copy of a data directory out of its cluster (G2), also after the others have restarted. The file
// `known-runs` has this replica's last runs, and the run of each peer that was connected last. Rule: a peer is refused
// only on proof that it does not descend from that run. So a file that is lost, damaged or behind refuses nobody.

import { isNoSpace } from "../../../base/no-space.js";
import { decodeUtf8, encodeUtf8 } from "../../../base/utf8.js";
import { advice, Sentence, say } from "../../faults/sentence.js";
import type { Disk } from "../../wal/disk.js";
import { replaceFile, sealed, unsealed } from "../../wal/identity.js";
import { readIntact } from "../../wal/unreadable.js";
import { MAX_EARLIER_RUNS, type Run, type Sighting } from "../../wire/handshake.js";
import type { Identity } from "../ports.js";

const NAME = "known-runs";
const FORMAT = 1;
/** Far more than a cluster has members, so that only those that left long ago are forgotten. */
const MAX_DISKS = 64;

interface LastRun extends Sighting {
  /** The latest run of a copy. It gives away a copy that has started so often that it no longer names the fork. */
  readonly refusedRun?: number;
}

interface RunsFile {
  readonly format: number;
  /** Oldest first. Synod 0.6.0 has them only here, and not in the identity. */
  readonly own: readonly Run[];
  /** One for each disk; the one that was connected last comes last. */
  readonly peers: readonly LastRun[];
}

const EMPTY: RunsFile = { format: FORMAT, own: [], peers: [] };

export class KnownRuns {
  /** The runs of this directory before the present one. */
  readonly earlier: readonly Run[];
  readonly #disk: Disk;
  readonly #onFailed: (error: Error) => void;
  #content: RunsFile;
  /** Settles when all writes have ended. */
  #written: Promise<void> = Promise.resolve();
  #isWriteQueued = false;

  private constructor(disk: Disk, found: RunsFile, latest: readonly Run[], onFailed: (error: Error) => void) {
    this.#disk = disk;
    this.#onFailed = onFailed;
    const older = found.own.filter(({ incarnation }) => latest.every((run) => incarnation < run.incarnation));
    const own = [...older, ...latest].slice(-MAX_EARLIER_RUNS - 1);
    this.earlier = own.slice(0, -1);
    this.#content = found;
    this.#save({ ...found, own });
  }

  /** `latest` are the runs in the identity, which end with the present one. */
  static async open(
    disk: Disk,
    latest: readonly Run[],
    onFailed: (error: Error) => void,
  ): Promise<KnownRuns> {
    const isThere = (await disk.list()).includes(NAME);
    return new KnownRuns(disk, decode(isThere ? await readIntact(disk, NAME) : null), latest, onFailed);
  }

  /** Why `peer` must not connect, as the end of a sentence; null if it may. */
  refusal(peer: Identity): Sentence | null {
    const last = this.#lastRunOf(peer);
    if (last === undefined || !hasForked(peer, last)) return null;
    if (last.refusedRun !== peer.run) this.#replace({ ...last, refusedRun: peer.run });
    return new Sentence([
      `its data directory is an older copy, which lacks start ${last.incarnation} and may have forgotten votes: `,
      "put back the directory that it last ran with; if that is gone, or is refused too, replace the member; ",
      say`without a majority for that, ${advice("restoreSurvivor")}`,
    ]);
  }

  onLinkUp(peer: Identity): void {
    const { replica, diskId, incarnation, run } = peer;
    if (this.#lastRunOf(peer)?.run !== run) this.#replace({ replica, diskId, incarnation, run });
  }

  /** Resolves when nothing is being written. */
  idle(): Promise<void> {
    return this.#written;
  }

  #lastRunOf(peer: Sighting): LastRun | undefined {
    return this.#content.peers.find((other) => isSameDisk(other, peer));
  }

  #replace(last: LastRun): void {
    const others = this.#content.peers.filter((other) => !isSameDisk(other, last));
    this.#save({ ...this.#content, peers: [...others, last].slice(-MAX_DISKS) });
  }

  #save(content: RunsFile): void {
    this.#content = content;
    if (this.#isWriteQueued) return;
    this.#isWriteQueued = true;
    this.#written = this.#written
      .then(() => {
        this.#isWriteQueued = false;
        return replaceFile(this.#disk, NAME, sealed(encodeUtf8(JSON.stringify(this.#content))));
      })
      .catch((error: Error) => {
        // A member with a full disk must still connect. The next change writes all of it.
        if (!isNoSpace(error)) this.#onFailed(error);
      });
  }
}

function hasForked(peer: Identity, last: LastRun): boolean {
  if (peer.incarnation < last.incarnation) return true;
  const runs = [...(peer.earlierRuns ?? []), peer];
  if (runs.some(({ run }) => run === last.run)) return false;
  return runs.some(({ incarnation, run }) => incarnation === last.incarnation || run === last.refusedRun);
}

function isSameDisk(one: Sighting, other: Sighting): boolean {
  return one.replica === other.replica && one.diskId === other.diskId;
}

/** `bytes` is null if the file is missing or unreadable. */
function decode(bytes: Uint8Array | null): RunsFile {
  const intact = bytes && unsealed(bytes);
  const text = intact && decodeUtf8(intact);
  const file = text ? (JSON.parse(text) as RunsFile) : EMPTY;
  return file.format === FORMAT ? file : EMPTY;
}
