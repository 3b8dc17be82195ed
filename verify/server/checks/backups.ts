// Backups are restored as soon as they are complete. Each must have everything that was confirmed before it was begun.
import { concatBytes } from "../../../src/base/bytes.js";
import { sleep } from "../../../src/base/wait.js";
import { Backup } from "../../../src/library/replica/snapshots/backup.js";
import { MemoryDisk } from "../../../src/library/wal/memory-disk.js";
import type { Directory } from "../../../src/server/backup/scheduled-backups.js";
import { KvMachine } from "../../../src/server/kv/machine.js";
import { MemoryRecordStore } from "../../../src/server/kv/records/memory-record-store.js";
import type { ProcessLife } from "../../../src/testing/virtual/process-life.js";
import { RangeRequest } from "../../../src/transport/proto/gen/rpc.js";
import { DRIFT } from "../world/process.js";
import type { RunLog } from "../world/run-log.js";
import { checkRange, demand } from "./answers.js";
import type { Floor, Truth } from "./truth.js";

export class Backups {
  readonly #log: RunLog;
  readonly #truth: Truth;
  /** When the last scheduled one was complete, in true time. */
  savedAt = 0;

  constructor(log: RunLog, truth: Truth) {
    this.#log = log;
    this.#truth = truth;
  }

  /** A slow one, which no other member sees. */
  directory(life: ProcessLife): Directory {
    return {
      open: async () => [],
      save: async (at, snapshot, signal) => {
        const floor = this.#truth.floor((life.wallNow() - at + 1) / (1 - DRIFT));
        const pieces: Uint8Array[] = [];
        for await (const piece of (await snapshot()).lentPieces) {
          await sleep(life, 5);
          signal.throwIfAborted();
          pieces.push(piece.slice());
        }
        const file = concatBytes(pieces);
        this.check(file, floor).then(() => {
          this.savedAt = this.#log.now;
          this.#log.reach("a scheduled backup is restored");
        }, this.#log.fail);
        return { path: "backups", revision: 0, bytes: file.length };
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
