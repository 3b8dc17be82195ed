// The bytes of batches, deltas, calls and packs, as Synod 0.5.0 writes them. A round trip alone would miss a change to
// a writer and its reader together, after which old logs and old nodes could not be understood.
import assert from "node:assert/strict";
import { test } from "node:test";
import { ByteWriter } from "../../src/base/bytes.js";
import type { Batch } from "../../src/objects/machine/batch.js";
import { decodeBatch, encodeBatch } from "../../src/objects/machine/formats/batch.js";
import {
  decodeAnswers,
  decodeQuestion,
  encodeAnswers,
  encodeQuestion,
  type TaskQuestion,
} from "../../src/objects/machine/formats/forwarding.js";
import {
  decodeRefusal,
  decodeValue,
  encodeRefusal,
  encodeValue,
} from "../../src/objects/machine/formats/value.js";
import { deltaOf, withDelta } from "../../src/objects/store/delta.js";
import {
  decodeDirectory,
  decodeRow,
  encodeDirectory,
  hashOf,
  writeRow,
} from "../../src/objects/store/pack-format.js";
import { type Row, rowOf } from "../../src/objects/store/table.js";

const BYTES = {
  batch:
    "0861622e32060861622e310401c80107000c636172742ffc020103010203f9ffffff010272010480d0eab6b7330301020302" +
    "02780003027800040278000502780006027800020203ac02050608646f6e65010203ac020507030102030766010b07080200" +
    "6964080600636172742ffc08050064656c746110030102030803006e6f770480d0eab6b733080400736565640a0404010402" +
    "0403040408090073756d4265666f7265040508080073756d416674657201080900636c6173734e616d65080100450724010b" +
    "020804006e616d650808006361727420616464080500756e74696c0480d0eab6b733",
  delta: "8d0100040909659601",
  question:
    "0202730902010203ac02050c636172742ffc06616464026f0407010020010b020804006b696e6408050070757267650804007479706508040063617274",
  answers: "0800000001000200030004ac020005000000000000f8bf000602fc010703010203",
  result: "010a02020b010805006974656d730a01080300746561",
  refusal:
    "010a02030b030804006e616d65080500456d707479080400636f6465080500454d5054590807006d6573736167650802006e6f",
  row: "ae943b070c636172742ffc81d0eab6b733010203",
  directory: "e9153e4a30c428140c14002f63057280200080a010",
};

function check<Value>(
  name: keyof typeof BYTES,
  value: Value,
  encode: (value: Value) => Uint8Array,
  decode: (bytes: Uint8Array) => unknown,
) {
  assert.equal(Buffer.from(encode(value)).toString("hex"), BYTES[name], name);
  assert.deepEqual(decode(Uint8Array.from(Buffer.from(BYTES[name], "hex"))), value, name);
}

const ticket = { node: 2, incarnation: 3, number: 300, settled: 295 };
const bytes = Uint8Array.of(1, 2, 3);
const now = Date.UTC(2026, 0);

test("the bytes of a batch", () => {
  const deleted = ["effects", "inboxes", "channels", "messages", "notes"] as const;
  const rerun = {
    id: "cart/ü",
    delta: bytes,
    now,
    seed: [1, 2, 3, 4],
    sumBefore: 5,
    sumAfter: null,
    className: "E",
  };
  const batch: Batch = {
    id: "ab.2",
    after: "ab.1",
    generation: 4,
    isReservation: true,
    effectCount: 200,
    writes: [
      { table: "objects", id: "cart/ü", content: { due: null, bytes, sumAfterDelta: -7 } },
      { table: "results", id: "r", content: { due: now, bytes, sumAfterDelta: null } },
      ...deleted.map((table) => ({ table, id: "x", content: null })),
    ],
    endings: [
      { ticket, outcome: "done", rerun: null },
      { ticket, outcome: bytes, rerun },
    ],
    slow: { name: "cart add", until: now },
  };
  check("batch", batch, encodeBatch, decodeBatch);
});

test("the bytes of a delta", () => {
  const old = Uint8Array.from({ length: 200 }, (_, i) => i);
  const edited = Uint8Array.of(...old.subarray(0, 70), 9, 9, ...old.subarray(150));
  check(
    "delta",
    edited,
    (record) => deltaOf(old, record),
    (delta) => withDelta(old, delta),
  );
});

test("the bytes of calls, and of their answers", () => {
  const call = { ticket, id: "cart/ü", command: "add", once: "o", argument: 7, isRetry: true, caller: null };
  const question: TaskQuestion = {
    asker: 2,
    series: "s",
    number: 9,
    tasks: [
      { kind: "call", ...call },
      { kind: "purge", type: "cart" },
    ],
  };
  const values = [undefined, null, false, true, 300, -1.5, "ü", bytes];
  check("question", question, encodeQuestion, decodeQuestion);
  check(
    "answers",
    values.map((value) => ({ hasFailed: value === bytes, value })),
    encodeAnswers,
    decodeAnswers,
  );
  check("result", { items: ["tea"] }, (value) => encodeValue(value, "") as Uint8Array, decodeValue);
  const fields = { name: "Empty", code: "EMPTY", message: "no" };
  check("refusal", Object.assign(new Error(), fields), encodeRefusal, decodeRefusal);
});

test("the bytes of a pack's row, and of its directory", () => {
  const rowBytes = (row: Row) => {
    const writer = new ByteWriter();
    writeRow(writer, row);
    return writer.finish();
  };
  const entries = [
    { hash: hashOf("cart/ü", 17), place: 524_300, length: 20, replaced: null },
    { hash: hashOf("cart/b", 17), place: 528_384, length: 0, replaced: 262_144 },
  ];
  check("row", rowOf("cart/ü", now, bytes), rowBytes, decodeRow);
  check(
    "directory",
    entries,
    (all) => encodeDirectory(2, all),
    (directory) => decodeDirectory(2, directory),
  );
});
