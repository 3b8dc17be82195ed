// Objects in a stream, wherever it is cut into parts.
import assert from "node:assert/strict";
import { test } from "node:test";
import { jsonTexts } from "./json-texts.js";

async function textsOf(text: string, partBytes: number, maxBytes = 1_000): Promise<string[]> {
  let rest = Buffer.from(text);
  const read = async (): Promise<Uint8Array | null> => {
    if (rest.length === 0) return null;
    const part = rest.subarray(0, partBytes);
    rest = rest.subarray(partBytes);
    return part;
  };
  const texts: string[] = [];
  for await (const each of jsonTexts(read, maxBytes)) texts.push(each);
  return texts;
}

test("objects that follow one another", async () => {
  const objects = ['{"a":{"b":[1,{}]}}', '{"quoted":"}\\"{é\\\\"}', "{}"];
  for (const between of ["", "\n", " , "]) {
    for (let partBytes = 1; partBytes < 60; partBytes += 1) {
      assert.deepEqual(await textsOf(` ${objects.join(between)}\r\n`, partBytes), objects);
    }
  }
  assert.deepEqual(await textsOf("", 1), []);
});

test("anything else is refused", async () => {
  for (const text of ['"a"', "1", "{}}", "null", "a=b", ",{}"]) {
    await assert.rejects(textsOf(text, 2), /is not a JSON object/);
  }
  await assert.rejects(textsOf('{"a":1', 3), /has no end/);
  for (const partBytes of [100, 10_000]) {
    await assert.rejects(textsOf(`{"a":"${"b".repeat(2_000)}"}`, partBytes), /request is too large/);
  }
  await assert.rejects(jsonTexts(async () => Buffer.from('{"a":"\xff"}', "latin1"), 100).next(), /UTF-8/);
});

test("the buffers that the parts of an object came in are not kept", async () => {
  const buffer = new Uint8Array(65_536);
  const rest = [...Buffer.from('{"a":1}')];
  const read = async (): Promise<Uint8Array> => buffer.fill(rest.shift()!, 0, 1).subarray(0, 1);
  assert.equal((await jsonTexts(read, 100).next()).value, '{"a":1}');
});
