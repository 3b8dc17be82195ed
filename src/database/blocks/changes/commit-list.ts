// What the entries of a log say about their commits, for somebody who looks for a mistake.

import { bytesEqual } from "../../../base/bytes.js";
import { decodeEntry } from "./entry.js";
import { rangesIn } from "./patches.js";

/** In the header of a page with SQLite's default size: it has no cells, and its content begins at its end. */
const EMPTY_PAGE = { offset: 4, bytes: Uint8Array.of(0, 0x10, 0, 0) };

export function timeOfEntry(bytes: Uint8Array): number | undefined {
  const entry = decodeEntry(bytes);
  return entry.kind === "commit" ? entry.time : undefined;
}

/** Returns a function that gets each entry in turn. The pieces of a large transaction count towards its commit. */
export function commitReader(): (bytes: Uint8Array) => { bytes: number; changes: string } | null {
  let staged = { id: "", bytes: 0, empties: false };
  return (encoded) => {
    const entry = decodeEntry(encoded);
    if (entry.kind === "abort") return null;
    const earlier = entry.id === staged.id ? staged : undefined;
    const bytes = encoded.length + (earlier?.bytes ?? 0);
    const empties = earlier?.empties === true || emptiesTree(entry.patches);
    if (entry.kind === "piece") staged = { id: entry.id, bytes, empties };
    if (entry.kind !== "commit") return null;
    if (entry.tables === null) return { bytes, changes: "(the schema, or any table)" };
    return { bytes, changes: entry.tables.join(", ") + (empties ? "  <- may have emptied a table" : "") };
  };
}

/** Deleting all rows changes only a few bytes, so its size does not give it away. But only a root page stays empty. */
function emptiesTree(patches: Uint8Array): boolean {
  for (const { offset, bytes } of rangesIn(patches)) {
    const at = EMPTY_PAGE.offset - offset;
    if (at >= 0 && bytesEqual(bytes.subarray(at, at + EMPTY_PAGE.bytes.length), EMPTY_PAGE.bytes))
      return true;
  }
  return false;
}
