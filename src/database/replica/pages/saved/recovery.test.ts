// What a start makes of pages without a head.
import assert from "node:assert/strict";
import { test } from "node:test";
import { BLOCK_BYTES } from "../../../blocks/blocks.js";
import { MemoryFolder } from "../../../blocks/files/memory-folder.js";
import { PAGE_SIZES } from "../../../blocks/sizes.js";
import { type FileKind, nameOf } from "./generation.js";
import { DAMAGED_NAME, recover } from "./recovery.js";

const NOTHING = new Uint8Array(0);
const ZEROS = new Uint8Array(BLOCK_BYTES);
const DATA = new Uint8Array(BLOCK_BYTES).fill(7);

async function isSetAside(files: Partial<Record<FileKind, Uint8Array>>): Promise<boolean> {
  const disk = new MemoryFolder();
  for (const [kind, bytes] of Object.entries(files))
    await (await disk.open(nameOf(1, kind as FileKind))).write(0, bytes!);
  for (let start = 0; start < 2; start += 1) await recover(disk, PAGE_SIZES, assert.fail);
  const names = await disk.list();
  assert.ok(names.includes(DAMAGED_NAME) || names.includes("state-1.unsaved"), "the pages are kept");
  return names.includes(DAMAGED_NAME);
}

test("a first save that was interrupted is no damage", async () => {
  assert.equal(await isSetAside({ pages: DATA, sums: NOTHING, head: NOTHING, intent: NOTHING }), false);
  assert.equal(await isSetAside({ pages: DATA, sums: ZEROS, head: ZEROS, intent: DATA }), false);
});

test("pages that were once saved are kept, even if both heads are lost", async () => {
  assert.equal(await isSetAside({ pages: DATA, sums: DATA, head: NOTHING, intent: NOTHING }), true);
  assert.equal(await isSetAside({ pages: DATA, head: ZEROS, intent: ZEROS }), true);
  assert.equal(await isSetAside({ pages: DATA }), true);
});
