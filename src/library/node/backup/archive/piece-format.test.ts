// Archives outlive releases, so the names and the bytes of pieces are pinned.
import assert from "node:assert/strict";
import { test } from "node:test";
import { parseBackupName } from "../names.js";
import { decodePiece, encodePiece } from "./piece-format.js";
import { namedPiece, parsePieceName } from "./piece-names.js";

test("the bytes of a piece", () => {
  const piece = {
    start: { slot: 4, sum: 0xaa },
    parent: 0xbb,
    time: 100,
    undatedUpTo: 2,
    digests: [{ slot: 5, digest: 9, isOfSteps: true }],
    entries: [
      { slot: 5, time: 97, value: Uint8Array.of(7, 8) },
      { slot: 6, time: 100, value: new Uint8Array(0) },
    ],
  };
  const bytes = Buffer.from(
    "53594e4c 01 04aa000000 bb000000 64 02 01050901 03020708 0000".replaceAll(" ", ""),
    "hex",
  );
  assert.deepEqual(Buffer.from(encodePiece(piece)), bytes);
  assert.deepEqual(decodePiece(bytes), piece);
  assert.equal(decodePiece(bytes.subarray(0, -3)), null);
});

test("the name of a piece, which is not that of a backup", () => {
  const backup = "synod-20270105T140000Z-5f3a9c01-2.snap.age";
  const piece = namedPiece({ backup, after: 4, slot: 6, time: 100, sum: 0xaa, parent: 0xbb, id: 0xcc });
  assert.equal(
    piece.name,
    "synod-20270105T140000Z-5f3a9c01-2.000000000005-000000000006.100.000000aa.000000bb-000000cc.log.age",
  );
  assert.deepEqual(parsePieceName(piece.name), piece);
  assert.equal(parseBackupName(piece.name), null);
});
