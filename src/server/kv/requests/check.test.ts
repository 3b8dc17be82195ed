// Static checks and the codec: which requests are refused before they are proposed, and which bytes are not a command.
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { fc } from "../../../../test/support/seeded.js";
import { bytesOfLatin1, latin1OfBytes } from "../../../base/latin1.js";
import { MemoryRecordStore } from "../records/memory-record-store.js";
import { FRESH_DIGEST } from "../records/running-digest.js";
import type { KvCommand } from "../state/commands.js";
import { KeyIndex } from "../state/key-index.js";
import { KeyRanges } from "../state/key-ranges.js";
import { MvccStore } from "../state/mvcc-store.js";
import { applyCommand } from "./apply.js";
import { checkCommand, checkQuery, growsState } from "./check.js";
import { decodeCommand, encodeCommand } from "./codec.js";
import {
  compact,
  del,
  deleteRequest,
  put,
  putRequest,
  range,
  txn,
  txnRequest,
} from "./requests-for-tests.js";

const some = putRequest("k", "v");

describe("checks before proposing", () => {
  const commands: readonly [string, KvCommand, ReturnType<typeof checkCommand>][] = [
    ["a put", put("a", ""), null],
    ["a put without a key", put("", "x"), "emptyKey"],
    ["a put that ignores a value it gives", put("a", "x", { ignoreValue: true }), "valueProvided"],
    ["a put that ignores a lease it gives", put("a", "", { ignoreLease: true, lease: 1n }), "leaseProvided"],
    ["a delete without a key", del("", "z"), "emptyKey"],
    ["an inverted range", del("z", "a"), null],
    ["a compaction at an invalid revision, which only the state can refuse", compact(-7), null],
    ["an empty transaction", txn([], []), null],
    ["an operation without content", txn([], [{}]), "keyNotFound"],
    ["two operations in one", txn([], [{ requestPut: some, requestRange: range("a") }]), "malformed"],
    [
      "a bad order in a transaction",
      txn([], [{ requestRange: range("a", { sortOrder: 3 as 0 }) }]),
      "invalidSortOption",
    ],
    [
      "a refusal in the branch that will not run",
      txn([], [], [{ requestPut: putRequest("", "") }]),
      "emptyKey",
    ],
    [
      "a nested transaction over the rest of the limit",
      txn(
        [],
        [
          ...new Array(127).fill({ requestRange: range("a") }),
          { requestTxn: txnRequest([], [{ requestPut: some }]) },
        ],
      ),
      "tooManyOps",
    ],
  ];
  for (const [name, command, expected] of commands) {
    test(`${name}: ${expected ?? "accepted"}`, () => assert.equal(checkCommand(command), expected));
  }

  test("a transaction sent as a query must be read-only in every branch", () => {
    const writing = txnRequest(
      [],
      [],
      [{ requestTxn: txnRequest([], [{ requestDeleteRange: deleteRequest("a") }]) }],
    );
    assert.equal(checkQuery({ kind: "txn", request: writing }), "malformed");
    assert.equal(checkQuery({ kind: "txn", request: txnRequest([], [{ requestRange: range("a") }]) }), null);
    assert.equal(
      checkQuery({ kind: "range", request: range("a", { sortTarget: 9 as 0 }) }),
      "invalidSortOption",
    );
  });
});

describe("encoding of commands", () => {
  const commands = [
    put("a", "b"),
    put("k".repeat(1_000_000), "\0\xff", { prevKv: true, lease: -5n }),
    del("a", "b", true),
    txn([], [{ requestTxn: txnRequest([], [{ requestPut: some }]) }]),
    compact(2 ** 53 - 1),
  ];
  const ofSessions: KvCommand[] = [
    { kind: "sessionOpen", id: 2 ** 52 },
    { kind: "sessionWrite", write: { session: 7, number: 300, settled: 299 }, command: put("a", "b") },
    {
      kind: "sessionExpiry",
      sessions: [
        { id: 7, lastUse: 1 },
        { id: 2 ** 52, lastUse: 2 },
      ],
    },
  ];
  for (const command of [...commands, ...ofSessions]) {
    test(`a ${command.kind} is the same after encoding and decoding`, () => {
      const again = decodeCommand(encodeCommand(command));
      assert.deepEqual(encodeCommand(again), encodeCommand(command));
      assert.equal(again.kind, command.kind);
    });
  }

  test("a request is logged as exactly the bytes that were received, including unknown fields", () => {
    for (const command of commands) {
      const known = encodeCommand(command).subarray(1);
      // Field 100, a number.
      const encoded = Buffer.concat([known, Uint8Array.of(0xa0, 0x06, 7)]);
      const bytes = encodeCommand({ ...command, encoded });
      assert.ok(encoded.equals(bytes.subarray(1)));
      assert.deepEqual(decodeCommand(bytes), decodeCommand(encodeCommand(command)));
    }
  });

  test("a deeply nested command is rejected because of its bytes, not because the stack overflows", () => {
    let request = txnRequest([], []);
    for (let depth = 0; depth < 300; depth += 1) request = txnRequest([], [{ requestTxn: request }]);
    const encoded = encodeCommand({ kind: "txn", request });
    assert.throws(() => decodeCommand(encoded), { name: "MalformedCommand" });
  });

  for (const [name, bytes] of [
    ["nothing", []],
    ["an unknown kind", [99, 1, 2]],
    ["a session without an id", [9]],
    ["a write of a session without a command", [10, 1, 1, 0]],
    ["a write of a session within another one", [10, 1, 1, 0, 10, 1, 1, 0, 4]],
    ["a key that ends too early", [1, 10, 5, 97]],
    ["a number of eleven bytes", [4, 8, 255, 255, 255, 255, 255, 255, 255, 255, 255, 255, 1]],
  ] as const) {
    test(`${name} is not a valid command`, () =>
      assert.throws(() => decodeCommand(Uint8Array.from(bytes)), { name: "MalformedCommand" }));
  }

  test("a revision above the largest safe integer is read as the largest safe integer", () => {
    const command = decodeCommand(Uint8Array.of(4, 8, 255, 255, 255, 255, 255, 255, 255, 255, 127));
    assert.deepEqual(command, compact(Number.MAX_SAFE_INTEGER));
  });

  test("any bytes are rejected by the decoder, or give a result or a refusal", async () => {
    const all = [put("a", "b"), commands[3]!, del("a", "\0"), ...ofSessions];
    const base = all.map(encodeCommand);
    const any = fc.oneof(
      fc.uint8Array({ maxLength: 60 }),
      fc.tuple(fc.constantFrom(...base), fc.nat(200), fc.nat(255)).map(([bytes, at, value]) => {
        const changed = bytes.slice();
        changed[at % changed.length] = value;
        return changed;
      }),
    );
    const store = new MvccStore(new MemoryRecordStore(), new KeyIndex(), 1, -1, FRESH_DIGEST);
    await fc.assert(
      fc.property(any, (bytes) => {
        let command: KvCommand;
        try {
          command = decodeCommand(bytes);
        } catch (error) {
          assert.equal((error as Error).name, "MalformedCommand");
          return;
        }
        const before = store.revision;
        const result = applyCommand(store, command);
        // A repeat gets the first answer.
        if (command.kind === "sessionWrite") assert.ok(result.revision <= store.revision);
        else assert.equal(result.revision, store.revision);
        assert.ok(result.kind !== "refused" || store.revision === before);
      }),
      { numRuns: 3_000, seed: 11 },
    );
  });
});

describe("keys", () => {
  test("latin1 strings keep every byte, at any length, and sort like the bytes", async () => {
    const all = Uint8Array.from({ length: 70_000 }, (_, i) => i);
    assert.deepEqual(bytesOfLatin1(latin1OfBytes(all)), all);
    assert.equal(latin1OfBytes(new Uint8Array(0)), "");
    await fc.assert(
      fc.property(fc.uint8Array(), fc.uint8Array(), (a, b) => {
        const texts = Math.sign(Buffer.compare(a, b));
        const order = latin1OfBytes(a) < latin1OfBytes(b) ? -1 : latin1OfBytes(a) > latin1OfBytes(b) ? 1 : 0;
        assert.equal(order, texts);
      }),
    );
  });

  test("a set of ranges contains the keys that one of its ranges contains", async () => {
    const key = fc.constantFrom("", "a", "aa", "b", "c", "d", "e");
    const ranges = fc.array(fc.tuple(key, fc.option(key)), { maxLength: 12 });
    await fc.assert(
      fc.property(ranges, key, (added, asked) => {
        const set = new KeyRanges();
        for (const [start, end] of added) set.add(start, end);
        const expected = added.some(([start, end]) => asked >= start && (end === null || asked < end));
        assert.equal(set.has(asked), expected);
      }),
      { numRuns: 2_000, seed: 3 },
    );
  });
});

test("only a put, in either branch of a transaction, can make the state larger; deletes and compactions cannot", () => {
  const puts = { requestPut: putRequest("a", "b") };
  const deletes = { requestDeleteRange: deleteRequest("a") };
  const nested = { requestTxn: txnRequest([], [deletes], [puts]) };
  for (const command of [put("a", "b"), txn([], [puts]), txn([], [deletes], [puts]), txn([], [nested])]) {
    assert.equal(growsState(command), true);
  }
  for (const command of [del("a"), compact(3), txn([], [deletes], [deletes]), txn([], [])]) {
    assert.equal(growsState(command), false);
  }
});
