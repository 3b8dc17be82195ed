// An ordinary file for the engine, which checks imports and backups in it.
import { fstatSync, ftruncateSync, openSync } from "node:fs";
import { writableFile } from "./node-disk.js";
import type { ByteFile } from "./scratch-file.js";

export function openPlainFile(path: string): ByteFile {
  const descriptor = openSync(path, "r+");
  const file = writableFile(path, descriptor);
  return {
    ...file,
    get size() {
      return fstatSync(descriptor).size;
    },
    read(position, into) {
      const count = file.read(position, into);
      into.fill(0, count);
      return count;
    },
    truncate: (size) => ftruncateSync(descriptor, size),
  };
}
