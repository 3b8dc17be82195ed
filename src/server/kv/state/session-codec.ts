// Encodes changes of client sessions, for the store and for snapshots.
import type { ByteReader, ByteWriter } from "../../../base/bytes.js";
import type { SessionChange } from "./client-sessions.js";

/** A closed session has 0 in place of its last use. One with an owner begins with two zeros and the owner. */
export function writeSessionChange(writer: ByteWriter, change: SessionChange): void {
  if (typeof change === "number") {
    writer.varint(0);
    writer.varint(change);
    return;
  }
  if (change.owner !== 0) for (const number of [0, 0, change.owner]) writer.varint(number);
  writer.varint(change.lastUse);
  writer.varint(change.id);
  writer.varint(change.settled);
  writer.varint(change.answers.length);
  for (const [number, answer] of change.answers) {
    writer.varint(number - change.settled);
    writer.bytes(answer);
  }
}

/** What it returns means nothing if the reader has failed. Answers are copies. */
export function readSessionChange(reader: ByteReader): SessionChange {
  let lastUse = reader.varint();
  let id = reader.varint();
  let owner = 0;
  if (id === 0) {
    owner = reader.varint();
    lastUse = reader.varint();
    id = reader.varint();
  }
  if (lastUse === 0) return id;
  const settled = reader.varint();
  const answers: [number, Uint8Array][] = [];
  for (let left = reader.varint(); left > 0 && !reader.failed; left -= 1) {
    answers.push([settled + reader.varint(), reader.bytes().slice()]);
  }
  return { id, owner, lastUse, settled, answers };
}
