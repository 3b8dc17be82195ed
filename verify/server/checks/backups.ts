// Backups are restored as soon as they are complete. Each must have everything that was confirmed before it was begun.
// Their store is sometimes down or hangs, which must delay neither a write nor a stop.
import { concatBytes } from "../../../src/base/bytes.js";
import { sleep } from "../../../src/base/wait.js";
import type { Directory } from "../../../src/library/node/backup/scheduled-backups.js";
import type { BackupSeries } from "../../../src/library/node/backup/series.js";
import { Backup } from "../../../src/library/replica/snapshots/backup.js";
import { MemoryDisk } from "../../../src/library/wal/memory-disk.js";
import { KvMachine } from "../../../src/server/kv/machine.js";
import { MemoryRecordStore } from "../../../src/server/kv/records/memory-record-store.js";
import type { ProcessLife } from "../../../src/testing/virtual/process-life.js";
import { RangeRequest } from "../../../src/transport/proto/gen/rpc.js";
import type { Dice } from "../../dice.js";
import { DRIFT } from "../../world/process.js";
import type { RunLog } from "../../world/run-log.js";
import { checkRange, demand } from "./answers.js";
import type { Floor, Truth } from "./truth.js";

/** After this time, a member gives up on a store that hangs. */
const TIMEOUT_MS = 15_000;

export class Backups {
  readonly #log: RunLog;
  readonly #truth: Truth;
  readonly #dice: Dice;
  #outage = { until: 0, hangs: false };
  /** The store stays well until a backup is saved after this time. */
  #mendedAt = -1;
  /** When the last scheduled one was complete, in true time. */
  savedAt = 0;

  constructor(log: RunLog, truth: Truth, dice: Dice) {
    this.#dice = dice;
    this.#log = log;
    this.#truth = truth;
  }

  get isOutForGood(): boolean {
    return this.#outage.until === Number.POSITIVE_INFINITY;
  }

  mend(): void {
    this.#outage.until = 0;
    this.#mendedAt = this.#log.now;
  }

  async #reachStore(life: ProcessLife, signal: AbortSignal): Promise<void> {
    const log = this.#log;
    const dice = this.#dice;
    if (log.now >= this.#outage.until && this.savedAt > this.#mendedAt && dice.chance(0.05)) {
      const ms = dice.chance(0.3) ? Number.POSITIVE_INFINITY : 5000;
      this.#outage = { until: log.now + ms, hangs: dice.chance(0.6) };
      log.tell("-", `the store of backups ${this.#outage.hangs ? "hangs" : "is down"} for ${ms} ms`);
    }
    for (const end = log.now + TIMEOUT_MS; log.now < this.#outage.until;) {
      if (!this.#outage.hangs || log.now >= end) throw new Error("no answer from the store");
      await sleep(life, 500, signal);
      if (signal.aborted) log.reach("a member stops while the store of backups hangs");
      signal.throwIfAborted();
    }
  }

  /** A slow one, which no other member sees. */
  directory(life: ProcessLife): Directory {
    return {
      open: (signal) => this.#reachStore(life, signal).then(() => []),
      save: async (at, snapshot, signal) => {
        const floor = this.#truth.floor((life.wallNow() - at + 1) / (1 - DRIFT));
        const pieces: Uint8Array[] = [];
        for await (const piece of (await snapshot()).lentPieces) {
          await sleep(life, 5);
          signal.throwIfAborted();
          pieces.push(piece.slice());
        }
        await this.#reachStore(life, signal);
        const file = concatBytes(pieces);
        this.check(file, floor).then(() => {
          this.savedAt = this.#log.now;
          this.#log.reach("a scheduled backup is restored");
        }, this.#log.fail);
        return { path: "backups" };
      },
    };
  }

  /** Rejects unless the snapshot has the keys of its revision, and of the oldest one that is not compacted. */
  async check(snapshot: Uint8Array, floor: Floor): Promise<void> {
    const disk = new MemoryDisk();
    disk.put("backup", snapshot);
    const store = await KvMachine.open(new MemoryRecordStore());
    await store.restore((await Backup.open("backup", await disk.open("backup", false))).state());
    await store.commit(1, Uint8Array.of(0));
    const status = await store.query({ kind: "status" });
    for (const revision of [0, status.kind === "status" ? status.compactRevision : 0]) {
      const request = RangeRequest.fromPartial({
        key: Uint8Array.of(0),
        rangeEnd: Uint8Array.of(0xff),
        revision,
      });
      const answer = await store.query({ kind: "range", request, caller: store.access.member });
      demand(answer.kind === "range", () => `rightKeys: a backup refuses a read at revision ${revision}`);
      if (answer.kind === "range") checkRange(this.#truth, request, answer.response, answer.revision, floor);
    }
    await store.close();
  }
}

/** Each backup that `checked` has taken is followed by one in the `series`, which has an archive. */
export function withSeries(checked: Directory, series: BackupSeries): Directory {
  return {
    open: checked.open,
    openArchive: (signal) => series.openArchive(signal),
    save: (...backup) => checked.save(...backup).then(() => series.save(...backup)),
  };
}
