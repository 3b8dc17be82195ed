// Snapshots that real releases of etcd have saved, whole and damaged. Beside each is what etcdutl and etcdctl have
// shown for it. One was saved after `etcdutl snapshot restore --bump-revision`.
import assert from "node:assert/strict";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { brotliDecompressSync } from "node:zlib";
import { ROOT, readText } from "../../../test/support/checkout.js";
import { scratchFolder } from "../../../test/support/scratch-folder.js";
import { SEED } from "../../../test/support/seeded.js";
import { Random } from "../../base/random.js";
import { BadBackup } from "../../library/replica/snapshots/bad-backup.js";
import { KvMachine } from "../kv/machine.js";
import { MemoryRecordStore } from "../kv/records/memory-record-store.js";
import { range, text } from "../kv/requests/requests-for-tests.js";
import { restoreBackup } from "./restore-backup.js";
import { checkSource, type RestoreSource } from "./restore-source.js";

const HASH_BYTES = 32;
const PAGE = 4096;
const FLIPS = Number(process.env.FLIPS ?? 100);
const folder = scratchFolder();
const file = join(folder, "etcd.db");

const snapshotOf = (name: string): Buffer =>
  brotliDecompressSync(readFileSync(join(ROOT, `test/golden/etcd/${name}.db.br`)));

function check(bytes: Uint8Array, revision?: number): Promise<RestoreSource> {
  writeFileSync(file, bytes);
  return checkSource({ file, revision });
}

/** After a commit and a restart, which checks that the records fit together. */
async function machineOf(source: RestoreSource): Promise<KvMachine> {
  const records = new MemoryRecordStore();
  const machine = await KvMachine.open(records);
  await source.fill(machine, async () => {});
  await machine.commit(1, new Uint8Array(0));
  return KvMachine.open(records);
}

async function keysOf(machine: KvMachine, revision = 0): Promise<string[]> {
  const request = range("\0", { rangeEnd: "\0", revision });
  const answer = await machine.query({ kind: "range", request, caller: machine.access.member });
  assert.ok(answer.kind === "range");
  return answer.response.kvs.map(({ key, createRevision, modRevision, version, value, lease }) =>
    [text(key), createRevision, modRevision, version, value.length, lease].join(" "),
  );
}

for (const name of ["3.4.23", "3.7.5", "3.7.5-bumped"]) {
  test(`a snapshot of etcd ${name} has what etcd has shown`, async () => {
    const { status, revision, keys } = JSON.parse(readText(`test/golden/etcd/${name}.json`));
    const source = await check(snapshotOf(name));
    assert.deepEqual(
      [source.etcd?.statusHash(), source.revision, source.keys, source.etcd?.bytes],
      [status.hash, revision, keys.length, status.totalSize],
    );
    const machine = await machineOf(source);
    assert.deepEqual(await keysOf(machine), keys);
    assert.equal(machine.leases.get(7n)?.ttl, 900);
    assert.ok(machine.access.accounts.isEnabled);
    assert.ok(
      machine.access.accounts
        .rightsOf("app")
        ?.keys.allows("write", { start: "app/1", end: null, isSingle: true }),
    );
  });
}

test("any revision since the compaction can be restored, as another cluster", async () => {
  const bytes = snapshotOf("3.7.5");
  const whole = await check(bytes);
  const machine = await machineOf(whole);
  for (const revision of [30, 31, whole.revision - 2]) {
    const source = await check(bytes, revision);
    assert.notEqual(source.sum, whole.sum);
    assert.deepEqual(await keysOf(await machineOf(source)), await keysOf(machine, revision));
  }
  for (const revision of [0, 29, whole.revision + 1])
    await assert.rejects(check(bytes, revision), /has the revisions from 30 to 93, so --revision cannot be/);
});

test("keys whose lease is missing are named", async () => {
  const whole = snapshotOf("3.7.5").subarray(0, -HASH_BYTES);
  assert.deepEqual((await check(whole)).strayKeys, []);
  // The lease 7, with its TTL of 900, becomes the lease 99.
  const changed = whole.toString("latin1").replaceAll("\x08\x07\x10\x84\x07", "\x08\x63\x10\x84\x07");
  const source = await check(Buffer.from(changed, "latin1"));
  assert.notDeepEqual(source.strayKeys, []);
  assert.deepEqual(source.strayKeys, (await machineOf(source)).leases.get(7n)?.keys());
});

test("a missing or wrong checksum needs --skip-hash-check, and a refusal leaves no directory", async () => {
  const bytes = snapshotOf("3.4.23");
  const cases = [
    [bytes.subarray(0, -HASH_BYTES), /has no checksum at its end: .*add --skip-hash-check/],
    [Buffer.from(bytes).fill(0, bytes.length - 8), /is damaged: its SHA-256 checksum is wrong/],
  ] as const;
  for (const [i, [changed, sentence]] of cases.entries()) {
    writeFileSync(file, changed);
    const dataDir = join(folder, `member-${i}`);
    const options = { file, dataDir, token: "new", members: [{ id: 1, address: "a:1" }], replica: 1 };
    await assert.rejects(restoreBackup(options), sentence);
    assert.ok(!existsSync(dataDir));
    assert.equal((await restoreBackup({ ...options, skipsHashCheck: true })).backup.revision, 93);
  }
});

for (const name of ["3.4.23", "3.7.5"]) {
  const bytes = snapshotOf(name);

  test(`a snapshot of etcd ${name} is refused if it is truncated, or any bit has changed`, async () => {
    const random = new Random(SEED);
    const lengths = [0, 20, 100, ...Array.from({ length: bytes.length / PAGE }, (_, i) => i * PAGE)];
    for (const length of lengths.flatMap((length) => [
      length,
      length + HASH_BYTES,
      length + random.below(PAGE),
    ]))
      await assert.rejects(check(bytes.subarray(0, length)), BadBackup, `${length} bytes`);
    for (let i = 0; i < FLIPS / 5; i += 1) {
      const changed = Buffer.from(bytes);
      changed[random.below(bytes.length)]! ^= 1 << random.below(8);
      await assert.rejects(check(changed), BadBackup);
    }
  });

  test(`without its checksum, a damaged file of etcd ${name} is refused, or gives a store that opens`, async () => {
    const random = new Random(SEED);
    let refused = 0;
    for (let i = 0; i < FLIPS; i += 1) {
      const changed = Buffer.from(bytes.subarray(0, -HASH_BYTES));
      // The structure is mostly at the start of the pages.
      const at = PAGE * random.below(changed.length / PAGE) + random.below([16, 128, 1024, PAGE][i % 4]!);
      changed[at]! ^= 1 << random.below(8);
      const source = await check(changed).catch((error: unknown) => error);
      if (source instanceof BadBackup) refused += 1;
      else if (source instanceof Error) throw new Error(`byte ${at}`, { cause: source });
      else await keysOf(await machineOf(source as RestoreSource));
    }
    assert.ok(refused > FLIPS / 20, `${refused} were refused`);
  });
}
