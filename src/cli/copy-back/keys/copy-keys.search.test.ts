// Random histories, mistakes, later writes and writes between comparing and putting, against maps of the keys.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { backupOf } from "../../../../test/format/store.js";
import { type Running, run } from "../../../../test/support/member-cluster.js";
import { scratchFolder } from "../../../../test/support/scratch-folder.js";
import { SEED } from "../../../../test/support/seeded.js";
import { Dice } from "../../../../verify/dice.js";
import { KvMachine } from "../../../server/kv/machine.js";
import { MemoryRecordStore } from "../../../server/kv/records/memory-record-store.js";
import { compact, del, put, range, text } from "../../../server/kv/requests/requests-for-tests.js";
import { KVDefinition, type TxnRequest } from "../../../transport/proto/gen/rpc.js";
import { Connection } from "../../etcd/client/connection.js";
import { countOf } from "../report.js";
import { type Cluster, copyKeys } from "./copy-keys.js";

type Keys = Map<string, { readonly value: string; readonly lease: bigint }>;
type Write = ReturnType<typeof put>;

const RUNS = 40;
const KEYS = ["a", "a/", "a/1", "a/2", "a/3", "a/\0", "a/\xff", "a/\xfe", "a0", "b"];
const GRANT = { kind: "leaseGrant", request: { ID: 7n, TTL: 3600 } } as const;

/** Also applies it to `keys`. */
function drawWrite(dice: Dice, keys: Keys, key: string = dice.pick(KEYS)): Write {
  if (dice.chance(0.3) && keys.delete(key)) return del(key);
  const entry = { value: dice.pick(["", "1", "\xff"]), lease: dice.chance(0.2) ? 7n : 0n };
  keys.set(key, entry);
  return put(key, entry.value, { lease: entry.lease });
}

async function drawBackup(dice: Dice, file: string): Promise<Keys> {
  const keys: Keys = new Map();
  const machine = await KvMachine.open(new MemoryRecordStore());
  machine.apply(GRANT);
  for (let i = 0; i < 30; i += 1) machine.apply(drawWrite(dice, keys));
  if (dice.chance(0.5)) machine.apply(compact(1 + dice.below(30)));
  await machine.commit(1, new Uint8Array(0));
  writeFileSync(file, await backupOf(machine));
  await machine.close();
  return keys;
}

async function runOne(dice: Dice, { replica }: Running, connection: Connection, file: string): Promise<void> {
  const backup = await drawBackup(dice, file);
  const live: Keys = new Map([...backup].filter(() => dice.chance(0.4)));
  await replica.propose(del("\0", "\0"));
  for (const [key, { value, lease }] of live) await replica.propose(put(key, value, { lease }));
  for (let i = 0; i < 5; i += 1) await replica.propose(drawWrite(dice, live));
  const options = {
    prefix: dice.pick(["", "a", "a/"]),
    overwrite: dice.chance(0.5),
    maxTxnOps: dice.pick([1, 3, 128]),
    list: 1,
    onProgress: () => {},
  };
  const readOnly: Cluster = {
    read: (...call) => connection.read(...call),
    write: () => assert.fail("it writes"),
  };
  const chosen = [...backup].filter(([key]) => key.startsWith(options.prefix));
  const due = chosen.filter(([key, { value, lease }]) => {
    const now = live.get(key);
    return (
      lease === 0n && (now === undefined || (options.overwrite && now.lease === 0n && now.value !== value))
    );
  });
  const plan = await copyKeys(file, readOnly, options);
  assert.equal(countOf(plan.groups, "insert", "overwrite"), due.length);
  assert.equal(countOf(plan.groups, "hadLease"), chosen.filter(([, { lease }]) => lease !== 0n).length);

  const raced = new Set<string>();
  const write: Cluster["write"] = async (service, method, request) => {
    const key = text(dice.pick((request as TxnRequest).success).requestPut!.key);
    if (dice.chance(0.3) && !raced.has(key)) {
      raced.add(key);
      await replica.propose(drawWrite(dice, live, key));
    }
    return connection.write(service, method, request);
  };
  const report = await copyKeys(file, { ...readOnly, write }, { ...options, apply: true });
  const { kvs } = await connection.read(
    KVDefinition,
    KVDefinition.methods.range,
    range("\0", { rangeEnd: "\0" }),
  );
  assert.deepEqual(
    new Map(kvs.map(({ key, value, lease }) => [text(key), { value: text(value), lease }])),
    new Map([...live, ...due.filter(([key]) => !raced.has(key))]),
  );
  assert.equal(countOf(report.groups, "changed"), raced.size);
  if (raced.size === 0) await copyKeys(file, readOnly, { ...options, apply: true });
}

test("copy-back puts blindly: keys come back, but none with a lease or a newer write", async (t) => {
  const member = await run(t);
  const connection = new Connection({
    endpoints: [member.address],
    commandTimeoutMs: 60_000,
    dialTimeoutMs: 60_000,
    tls: {},
    usesTls: false,
  });
  const file = join(scratchFolder(), "backup");
  try {
    await member.replica.propose(GRANT);
    for (let seed = (SEED - 1) * RUNS + 1; seed <= SEED * RUNS; seed += 1)
      await t.test(`run ${seed}`, () => runOne(new Dice(seed), member, connection, file));
  } finally {
    connection.close();
  }
});
