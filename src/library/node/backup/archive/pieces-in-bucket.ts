// The pieces of an archive in an object store. A listing is sorted and can begin anywhere, so it can skip whole chains.

import { buffer } from "node:stream/consumers";
import type { Bucket } from "../../s3/bucket.js";
import { StoreError } from "../../s3/store-error.js";
import { NAME_START } from "../names.js";
import { chainPrefix } from "./piece-names.js";
import { headsAmong, type PieceStore, pieceOfFile } from "./piece-store.js";

/** The prefix of a chain is followed by digits, which sort before this. */
const AFTER_DIGITS = "z";

export function piecesUnder(bucket: Bucket, folder: string, signal: AbortSignal | undefined): PieceStore {
  async function* pages(prefix: string, after: string): AsyncGenerator<string[]> {
    for await (const keys of bucket.pages(folder + prefix, after && folder + after, signal))
      if (keys.length > 0) yield keys.map((key) => key.slice(folder.length));
  }
  async function* beginningsOfChains(): AsyncGenerator<string> {
    for (let after = ""; ;) {
      const page = await pages(NAME_START, after).next();
      if (page.done === true) return;
      yield* page.value;
      const last = page.value.at(-1)!;
      after = pieceOfFile(last) === null ? last : chainPrefix(last) + AFTER_DIGITS;
    }
  }
  return {
    heads: () => headsAmong(beginningsOfChains()),
    async list(backups) {
      const names: string[] = [];
      for (const backup of backups)
        for await (const page of pages(chainPrefix(backup), "")) names.push(...page);
      return names;
    },
    async hasAll(names) {
      const sorted = names.toSorted();
      const missing = new Set(names);
      const justBefore = sorted[0]!.slice(0, -1);
      for await (const page of pages(chainPrefix(justBefore), justBefore)) {
        for (const name of page) missing.delete(name);
        if (page.at(-1)! >= sorted.at(-1)!) break;
      }
      return missing.size === 0;
    },
    read: (name) =>
      buffer(bucket.read(folder + name, signal)).catch((error: unknown) => {
        // No range fits an object that has lost all its bytes.
        if (error instanceof StoreError && ["NoSuchKey", "404", "InvalidRange"].includes(error.code))
          return null;
        throw error;
      }),
    write: (name, bytes) => bucket.put(folder + name, bytes, signal),
    delete: (name) => bucket.delete(folder + name, signal),
  };
}
