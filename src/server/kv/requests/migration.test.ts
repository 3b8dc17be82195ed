// The steps of a migration: what they refuse, and that a store with gaps in its history is like any other.
import assert from "node:assert/strict";
import { test } from "node:test";
import { checkpointing } from "../../../../test/support/checkpointing.js";
import { SEED } from "../../../../test/support/seeded.js";
import { until } from "../../../../test/support/until.js";
import { Random } from "../../../base/random.js";
import type { KeyValue } from "../../../transport/proto/gen/kv.js";
import { MigrationStep } from "../../../transport/proto/gen/migration.js";
import { KvMachine } from "../machine.js";
import { MemoryMedium, MemoryRecordStore } from "../records/memory-record-store.js";
import { encodeAccountChange } from "../state/account-codec.js";
import { MEMBER } from "../state/accounts.js";
import { boundsOf } from "../state/bounds.js";
import type { KvCommand } from "../state/commands.js";
import { deletedAt } from "../state/record.js";
import { accountCommand } from "./account-orders.js";
import { ONLY_COMPACTS } from "./migration.js";
import { bytes, compact, del, put, range, text } from "./requests-for-tests.js";

const NO_META = new Uint8Array(0);

function change(
  key: string,
  modRevision: number,
  createRevision = modRevision,
  version = 1,
  lease = 0n,
): KeyValue {
  return { key: bytes(key), modRevision, createRevision, version, lease, value: bytes(`at ${modRevision}`) };
}

function step(after: number, revision: number, more: Partial<MigrationStep> = {}): KvCommand {
  return {
    kind: "migration",
    step: { ...MigrationStep.fromPartial({ source: 7n, after, revision }), ...more },
  };
}

/** Through the codec, as from the log. */
function outcome(machine: KvMachine, command: KvCommand): string {
  const result = machine.apply(machine.decode(machine.encode(command)));
  return result.kind === "refused" ? result.refusal : "done";
}

async function keysAt(machine: KvMachine, revision = 0): Promise<string[]> {
  const answer = await machine.query({ kind: "range", request: range("\0", { rangeEnd: "\0", revision }) });
  return answer.kind === "range" ? answer.response.kvs.map(lineOf) : [answer.kind];
}

function lineOf({ key, value, createRevision, modRevision, version, lease }: KeyValue): string {
  return [text(key), text(value), createRevision, modRevision, version, lease].join();
}

const fresh = (): Promise<KvMachine> => KvMachine.open(new MemoryRecordStore());

test("clients cannot write between the first step and the last, also after a restart", async () => {
  const medium = new MemoryMedium();
  let machine = await KvMachine.open(new MemoryRecordStore(medium));
  assert.equal(outcome(machine, step(1, 2, { changes: [change("a", 2)] })), "done");
  await machine.commit(1, NO_META);
  await machine.close();
  machine = await KvMachine.open(new MemoryRecordStore(medium));
  const grant = { kind: "leaseGrant", request: { ID: 1n, TTL: 5 } } as const;
  const inSession = {
    kind: "sessionWrite",
    write: { session: 1, number: 1, settled: 0 },
    command: del("a"),
  } as const;
  for (const command of [put("b", ""), del("a"), compact(2), grant, inSession])
    assert.equal(outcome(machine, command), "migrating");
  assert.equal(outcome(machine, step(1, 2, { changes: [change("a", 2)] })), "stepOutOfTurn");
  assert.equal(outcome(machine, step(2, 2, { source: 8n })), "notEmpty");
  assert.equal(outcome(machine, step(2, 2, { opens: true })), "done");
  assert.equal(outcome(machine, step(2, 3, { changes: [change("b", 3)] })), "stepOutOfTurn");
  assert.equal(machine.apply(put("a", "next")).revision, 3);
  assert.deepEqual(await keysAt(machine), ["a,next,2,3,2,0"]);
});

test("a migration needs an empty store, and room in the quota", async () => {
  for (const command of [put("a", ""), { kind: "leaseGrant", request: { ID: 1n, TTL: 5 } } as const]) {
    const machine = await fresh();
    machine.apply(command);
    assert.equal(outcome(machine, step(machine.revision, machine.revision)), "notEmpty");
  }
  const machine = await fresh();
  machine.apply({ kind: "limits", change: { kind: "override", name: "quota-backend-bytes", value: 10 } });
  assert.equal(outcome(machine, step(1, 2, { changes: [change("a", 2)] })), "done");
  assert.equal(outcome(machine, step(2, 2, { opens: true })), "noSpace");
});

test("a step that does not continue the history changes nothing", async () => {
  const machine = await fresh();
  outcome(machine, step(1, 2, { changes: [change("a", 2)] }));
  const good = change("b", 3);
  const wrongs: Partial<MigrationStep>[] = [
    { changes: [good, change("c", 5)], revision: 5 },
    { changes: [good] },
    { changes: [good, change("c", 4), change("d", 3)] },
    { changes: [change("c", 2), good, change("d", 4)] },
    { changes: [good, change("a", 4)] },
    { changes: [good, change("a", 4, 2, 3)] },
    { changes: [good, change("a", 4, 3, 2)] },
    { changes: [good, deletedAt("c", 4)] },
    { changes: [good, change("", 4)] },
    { changes: [good, change("c", 4, -1, 2)], compactRevision: 9 },
    { revision: 1 },
    { revision: 2 ** 53 - 1, compactRevision: 2 ** 53 - 1 },
    { changes: [good], revision: 3, leases: { all: [{ id: 1n, ttl: 0, owner: 0 }] } },
    { changes: [good], revision: 3, accounts: [Uint8Array.of(9)] },
  ];
  for (const [i, wrong] of wrongs.entries()) {
    assert.equal(outcome(machine, step(2, 4, wrong)), "brokenHistory", `step ${i}`);
    assert.deepEqual([machine.revision, await keysAt(machine)], [2, ["a,at 2,2,2,1,0"]]);
  }
});

test("the last step brings the leases and replaces the users, and only root may send it", async () => {
  const machine = await fresh();
  machine.apply(accountCommand({ action: "userAdd", user: "root", hash: "old" }));
  machine.apply(accountCommand({ action: "userAdd", user: "other" }));
  machine.apply(accountCommand({ action: "userGrantRole", user: "root", role: "root" }));
  machine.apply(accountCommand({ action: "enable", secret: bytes("secret") }));
  const changes = [change("a", 2, 2, 1, 5n), change("b", 3, 3, 1, 6n), deletedAt("b", 4)];
  const first = step(1, 4, { changes });
  assert.equal(
    outcome(machine, { ...first, caller: { by: "certificate", name: "other", revision: 0 } }),
    "permissionDenied",
  );
  assert.equal(outcome(machine, { ...first, caller: MEMBER }), "done");
  assert.deepEqual(machine.leases.ids(), [5n]);
  const user = {
    kind: "user",
    name: "app",
    id: 1,
    since: 9,
    hash: "new",
    noPassword: false,
    roles: [],
  } as const;
  const accounts = [{ kind: "settings", revision: 9, secret: NO_META } as const, user].map(
    encodeAccountChange,
  );
  const leases = { all: [5n, 8n].map((id) => ({ id, ttl: 30, owner: 0 })) };
  assert.equal(
    outcome(machine, { ...step(4, 4, { leases, accounts, opens: true }), caller: MEMBER }),
    "done",
  );
  assert.deepEqual([...machine.access.accounts.users.values()], [user]);
  assert.deepEqual([machine.leases.ids(), machine.leases.get(5n)?.ttl], [[5n, 8n], 30]);
  assert.equal(outcome(machine, { kind: "leaseRevoke", request: { ID: 5n } }), "done");
  assert.deepEqual(await keysAt(machine), []);
});

test("a token from before the last step is invalid for the new user of its name", async () => {
  const machine = await fresh();
  for (const user of ["admin", "other"]) machine.apply(accountCommand({ action: "userAdd", user }));
  const tokenOfNow = () =>
    ({ by: "token", name: "admin", revision: machine.access.accounts.settings.revision }) as const;
  const old = tokenOfNow();
  const accounts = [
    encodeAccountChange({ kind: "settings", revision: 2, secret: bytes("secret") }),
    encodeAccountChange({
      kind: "user",
      name: "admin",
      id: 1,
      since: 2,
      hash: "",
      noPassword: false,
      roles: ["root"],
    }),
  ];
  assert.equal(outcome(machine, step(1, 1, { accounts, opens: true })), "done");
  assert.equal(outcome(machine, { ...put("a", ""), caller: old }), "invalidToken");
  assert.equal(outcome(machine, { ...put("a", ""), caller: tokenOfNow() }), "done");
});

test("a watch that is open while revisions are skipped is told that they are compacted", async () => {
  const machine = await fresh();
  const told: string[] = [];
  const interest = {
    bounds: boundsOf(bytes("a"), NO_META),
    hidesPuts: false,
    hidesDeletes: false,
    withPrevious: false,
  };
  machine.watches.open(interest, 0, {
    take: ({ lastRevision }) => told.push(`put at ${lastRevision}`) > 0,
    compacted: (revision) => told.push(`compacted at ${revision}`),
    failed: () => told.push("failed"),
  });
  outcome(machine, step(1, 2, { changes: [change("a", 2)] }));
  await until(() => told.length === 1);
  outcome(machine, step(2, 50, { changes: [change("a", 40, 2, 9)], compactRevision: 50 }));
  await until(() => told.length === 2);
  assert.deepEqual(told, ["put at 2", "compacted at 50"]);
});

/** Random changes of a few keys, up to three in a revision, and the keys after each revision. */
function randomHistory(random: Random, last: number): { changes: KeyValue[]; states: KeyValue[][] } {
  const live = new Map<string, KeyValue>();
  const changes: KeyValue[] = [];
  const states: KeyValue[][] = [[], []];
  for (let main = 2; main <= last; main += 1) {
    for (let parts = 1 + random.below(3); parts > 0; parts -= 1) {
      const key = `k${random.below(30)}`;
      const before = live.get(key);
      const version = (before?.version ?? 0) + 1;
      const next = change(key, main, before?.createRevision, version, BigInt(random.below(4)));
      const isDeleted = before !== undefined && random.below(3) === 0;
      changes.push(isDeleted ? deletedAt(key, main) : next);
      if (isDeleted) live.delete(key);
      else live.set(key, next);
    }
    states.push([...live.keys()].sort().map((key) => live.get(key)!));
  }
  return { changes, states };
}

test("a compacted history reads the same from memory, after commits and restarts, and from snapshots", async () => {
  const random = new Random(SEED);
  const pace = checkpointing(10, 4, 1, 3);
  for (let round = 0; round < 30; round += 1) {
    const last = 120;
    const compactRevision = 1 + random.below(last);
    const { changes, states } = randomHistory(random, last);
    const kept = changes.filter(
      (one) => one.modRevision >= compactRevision || states[compactRevision]!.includes(one),
    );
    const medium = new MemoryMedium();
    let machine = await KvMachine.open(new MemoryRecordStore(medium), pace);
    for (let after = 1, slot = 1; after < last; after = machine.revision, slot += 1) {
      const revision = Math.min(last, after + 1 + random.below(25));
      const some = kept.filter(({ modRevision }) => modRevision > after && modRevision <= revision);
      assert.equal(outcome(machine, step(after, revision, { changes: some, compactRevision })), "done");
      if (random.below(2) === 0) continue;
      await machine.commit(slot, NO_META);
      if (random.below(2) === 0) continue;
      await machine.close();
      machine = await KvMachine.open(new MemoryRecordStore(medium), pace);
    }
    const copies = [await fresh(), await fresh()];
    await copies[0]!.restore(machine.snapshot());
    await copies[1]!.restore(machine.snapshot(5));
    for (const one of [machine, ...copies]) {
      for (const revision of [compactRevision, Math.min(last, compactRevision + 1), last])
        assert.deepEqual(await keysAt(one, revision), states[revision]!.map(lineOf));
      assert.ok(one.isMigrating);
      assert.deepEqual(await one.query({ kind: "hash" }), await machine.query({ kind: "hash" }));
    }
  }
});

test("a full store takes a step that only compacts, and nothing else from it", async () => {
  const machine = await fresh();
  outcome(machine, step(1, 3, { changes: [change("a", 2), change("a", 3, 2, 2)] }));
  outcome(machine, { kind: "limits", change: { kind: "override", name: "quota-backend-bytes", value: 1 } });
  outcome(machine, step(3, 4, { changes: [change("b", 4)] }));
  const more = { changes: [change("c", 5)], compactRevision: 9, opens: true };
  assert.equal(outcome(machine, step(4, 5, more)), "noSpace");
  assert.equal(outcome(machine, step(ONLY_COMPACTS, 5, more)), "done");
  assert.deepEqual([machine.revision, machine.isMigrating], [4, true]);
  assert.deepEqual(await keysAt(machine, 3), ["refused"]);
  assert.equal((await keysAt(machine, 4)).length, 2);
});
