// Changes the file of a page machine without SQL.
import assert from "node:assert/strict";
import { BLOCK_BYTES, stateIdOf } from "../../blocks/blocks.js";
import type { Entry } from "../../blocks/changes/entry.js";
import { Overlay } from "../../blocks/changes/overlay.js";
import type { PageMachine } from "./machine.js";

export const NO_META = new Uint8Array(0);

export type Edit = (file: Overlay) => void;

/** Fills `count` blocks with one byte. */
export function filling(first: number, count: number, byte: number): Edit {
  return (file) => file.write(first * BLOCK_BYTES, new Uint8Array(count * BLOCK_BYTES).fill(byte));
}

/** The entries of a transaction on the present state. */
export function entriesOf({ durable }: PageMachine, edit: Edit): Entry[] {
  const base = durable.state.pin("reader");
  const overlay = new Overlay(durable, base, durable.disk, durable.sizes);
  edit(overlay);
  overlay.commit();
  const { first, size } = overlay.seal()!;
  const pieces = [first];
  while (!pieces.at(-1)!.isLast) pieces.push(overlay.nextPiece());
  overlay.close();
  durable.release(base);
  return pieces.map(({ patches, isLast }, number) => {
    const part = { id: stateIdOf(0xabcd, base.version), base: base.id, number, patches };
    return isLast
      ? { ...part, kind: "commit", time: 300, size, grows: true, tables: ["t"] }
      : { ...part, kind: "piece" };
  });
}

export function write(machine: PageMachine, edit: Edit): void {
  for (const entry of entriesOf(machine, edit)) assert.ok(machine.apply(entry));
}
