// What a power failure during a commit may leave of a database in WAL mode.
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { PAGE_BYTES } from "../../src/sqlite/shared/native/connection.js";
import type { Dice } from "../dice.js";

export interface Image {
  readonly file: Buffer;
  readonly log: Buffer;
}

export function imageOf(path: string): Image {
  const log = `${path}-wal`;
  return { file: readFileSync(path), log: existsSync(log) ? readFileSync(log) : Buffer.alloc(0) };
}

export function writeImage(path: string, { file, log }: Image): void {
  writeFileSync(path, file);
  writeFileSync(`${path}-wal`, log);
}

/** Before the log was synced: only a part of it is there. `logged` is from when it had the whole commit. */
export function tornLog(dice: Dice, logged: Image): Image {
  return { file: logged.file, log: logged.log.subarray(0, dice.below(logged.log.length + 1)) };
}

/** After that: some pages of the file are those of `finished`, and the others are as they were. */
export function tornCheckpoint(dice: Dice, logged: Image, finished: Image): Image {
  const file = Buffer.alloc(finished.file.length);
  for (let at = 0; at < file.length; at += PAGE_BYTES)
    file.set(dice.pick([logged, finished]).file.subarray(at, at + PAGE_BYTES), at);
  return { file, log: logged.log };
}
