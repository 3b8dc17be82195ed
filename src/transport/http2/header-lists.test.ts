// A repeated header list is the same object each time, whatever its varying field says and however the table changes.
import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeHeaders } from "./header-encoder.js";
import { HeaderLists } from "./header-lists.js";

/** A field that the decoder adds to its table, which changes the numbers of all others. */
const keptField = (name: string, value: string): Buffer =>
  Buffer.from([0x40, name.length, ...Buffer.from(name), value.length, ...Buffer.from(value)]);

test("a field whose value differs each time does not create a new list", () => {
  const lists = new HeaderLists<string>(16_384, "grpc-timeout");
  const read = (block: Uint8Array) => lists.read(block, 0, block.length)!;
  const fields = encodeHeaders([":method", "POST", ":path", "/a"]);
  const first = read(fields);
  assert.equal(lists.varying, "");
  first.meaning = "kept";
  for (let i = 0; i < 300; i += 1) {
    const list = read(Buffer.concat([fields, keptField("grpc-timeout", `${i}m`)]));
    assert.equal(list, first);
    assert.equal(lists.varying, `${i}m`);
  }
  assert.equal(read(fields), first);
  assert.equal(lists.varying, "");
  assert.notEqual(read(encodeHeaders([":method", "POST", ":path", "/b"])), first);
});

test("equal blocks are decoded again if the table has changed in between", () => {
  const lists = new HeaderLists<string>(16_384, "grpc-timeout");
  const read = (block: Uint8Array) => lists.read(block, 0, block.length)!.fields;
  const newest = Uint8Array.of(0xbe);
  read(keptField("a", "1"));
  assert.deepEqual(read(newest), ["a", "1"]);
  assert.deepEqual(read(newest), ["a", "1"]);
  read(keptField("a", "2"));
  assert.deepEqual(read(newest), ["a", "2"]);
});

test("only a few lists are remembered, however many arrive", () => {
  const lists = new HeaderLists<string>(16_384, "grpc-timeout");
  const read = (i: number) => {
    const block = encodeHeaders([":path", `/${i}`]);
    return lists.read(block, 0, block.length)!;
  };
  const first = read(0);
  for (let i = 1; i < 100; i += 1) assert.deepEqual(read(i).fields, [":path", `/${i}`]);
  assert.notEqual(read(0), first);
  assert.deepEqual(read(0).fields, first.fields);
});
