// Reads any part of the state in a backup file, without a copy of it. Each frame is checked when it is first needed.
import { closeSync, fstatSync, openSync, readSync } from "node:fs";
import { BadBackup } from "../../replica/snapshots/bad-backup.js";
import {
  addToSum,
  decodeFirstSector,
  FORMAT,
  FRAME_BYTES,
  FRAME_HEAD,
  headOfFrame,
  isIntactFrame,
  META,
  SECTOR,
} from "../../replica/snapshots/format.js";

/** Every frame of the state but the last has so much of it. */
const PAYLOAD_BYTES = FRAME_BYTES - FRAME_HEAD;

interface StateFrame {
  readonly number: number;
  readonly position: number;
  readonly bytes: number;
  isChecked: boolean;
}

export class BackupReader {
  readonly #path: string;
  readonly #descriptor: number;
  readonly #frames: StateFrame[] = [];

  /** Throws `BadBackup`, or the error of the file. */
  constructor(path: string) {
    this.#path = path;
    this.#descriptor = openSync(path, "r");
    try {
      this.#listFrames();
    } catch (error) {
      this.close();
      throw error;
    }
  }

  /** Fills `into` with the state's bytes from `position` on. Throws `BadBackup`, also beyond the end. */
  read(position: number, into: Uint8Array): Uint8Array {
    for (let done = 0; done < into.length;) {
      const frame = this.#frames[Math.floor((position + done) / PAYLOAD_BYTES)];
      const offset = FRAME_HEAD + ((position + done) % PAYLOAD_BYTES);
      if (frame === undefined || offset >= frame.bytes) throw this.#damaged();
      frame.isChecked ||= isIntactFrame(
        this.#take(frame.position, new Uint8Array(frame.bytes)),
        frame.number,
      );
      if (!frame.isChecked) throw this.#damaged();
      done += this.#take(frame.position + offset, into.subarray(done, done + frame.bytes - offset)).length;
    }
    return into;
  }

  close(): void {
    closeSync(this.#descriptor);
  }

  /** The checksum over their headers shows that all frames are of this backup. */
  #listFrames(): void {
    const first = decodeFirstSector(this.#take(0, new Uint8Array(SECTOR)));
    if (first?.format !== FORMAT || first.bytes !== fstatSync(this.#descriptor).size) throw this.#damaged();
    const head = new Uint8Array(FRAME_HEAD);
    let sum = 0;
    for (let number = 0, position = SECTOR; position < first.bytes; number += 1) {
      const { bytes, kind } = headOfFrame(this.#take(position, head));
      const followsShortFrame = (this.#frames.at(-1)?.bytes ?? FRAME_BYTES) < FRAME_BYTES;
      if (bytes > FRAME_BYTES || followsShortFrame) throw this.#damaged();
      if (kind !== META) this.#frames.push({ number, position, bytes, isChecked: false });
      sum = addToSum(sum, head);
      position += bytes;
    }
    if (sum !== first.sum) throw this.#damaged();
  }

  #take(position: number, into: Uint8Array): Uint8Array {
    if (readSync(this.#descriptor, into, 0, into.length, position) < into.length) throw this.#damaged();
    return into;
  }

  #damaged(): BadBackup {
    return new BadBackup(`${this.#path} is damaged: use another copy`);
  }
}
