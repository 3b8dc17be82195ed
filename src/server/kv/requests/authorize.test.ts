// Users and roles as replicated state: they survive commits and snapshots, and the store judges on its own.
import assert from "node:assert/strict";
import { test } from "node:test";
import { fc } from "../../../../test/support/seeded.js";
import { KvMachine } from "../machine.js";
import { MemoryMedium, MemoryRecordStore } from "../records/memory-record-store.js";
import { type Caller, MEMBER } from "../state/accounts.js";
import { ACCOUNT_ACTIONS, type KvAnswer, type KvCommand, type KvResult } from "../state/commands.js";
import { accountCommand } from "./account-orders.js";
import { bytes, compact, put, range } from "./requests-for-tests.js";

const APP: Caller = { by: "token", name: "äpp", revision: 1_000 };
const PERMISSION = { permType: 2, key: bytes("a"), rangeEnd: bytes("b") } as const;
const SET_UP = [
  { action: "userAdd", user: "root", hash: "h" },
  { action: "userGrantRole", user: "root", role: "root" },
  { action: "userAdd", user: APP.name, noPassword: true },
  { action: "roleAdd", role: "app" },
  { action: "roleGrantPermission", role: "app", permission: PERMISSION },
  { action: "userGrantRole", user: APP.name, role: "app" },
  { action: "enable", secret: bytes("secret") },
] as const;

const apply = (machine: KvMachine, command: KvCommand) =>
  machine.apply(machine.decode(machine.encode(command)));
const outcomeOf = (result: KvResult | KvAnswer) => (result.kind === "refused" ? result.refusal : "ok");

async function secured(medium = new MemoryMedium()): Promise<KvMachine> {
  const machine = await KvMachine.open(new MemoryRecordStore(medium));
  for (const order of SET_UP) assert.equal(outcomeOf(apply(machine, accountCommand(order))), "ok");
  return machine;
}

async function stateOf(machine: KvMachine) {
  return [machine.digest(), await machine.query({ kind: "hash" }), machine.access.accounts.all()];
}

test("a restart and a snapshot keep users, roles and the owners of sessions", async () => {
  const order = fc.record({
    action: fc.constantFrom(...ACCOUNT_ACTIONS),
    user: fc.constantFrom("root", APP.name, "other"),
    role: fc.constantFrom("root", "app", "other"),
    hash: fc.constantFrom("", "hash"),
    secret: fc.constant(bytes("another")),
    permission: fc.constantFrom(PERMISSION, { ...PERMISSION, permType: 0 as const, rangeEnd: bytes("\0") }),
  });
  const property = fc.property(fc.array(fc.array(order), { minLength: 1, maxLength: 4 }), async (commits) => {
    const medium = new MemoryMedium();
    const machine = await secured(medium);
    apply(machine, { kind: "sessionOpen", id: 5, caller: APP });
    for (const [at, orders] of commits.entries()) {
      for (const one of orders) apply(machine, accountCommand(one, MEMBER));
      await machine.commit(at + 1, bytes(""));
    }
    const expected = await stateOf(machine);
    const otherMedium = new MemoryMedium();
    const other = await secured(otherMedium);
    apply(other, accountCommand({ action: "userAdd", user: "replaced" }, MEMBER));
    await other.commit(1, bytes(""));
    await other.restore(machine.snapshot());
    assert.deepEqual(await stateOf(other), expected);
    await other.commit(9, bytes(""));
    await Promise.all([machine.close(), other.close()]);
    for (const each of [medium, otherMedium]) {
      assert.deepEqual(await stateOf(await KvMachine.open(new MemoryRecordStore(each))), expected);
    }
  });
  await fc.assert(property, { numRuns: 40 });
});

test("commands keep their callers in the log, and malformed ones are refused", async () => {
  const machine = await secured();
  for (const caller of [APP, APP, { ...APP, name: "äp" }, undefined, { ...APP, revision: 1 }, MEMBER]) {
    assert.deepEqual(machine.decode(machine.encode({ ...put("a", "v"), caller })).caller, caller);
  }
  const plain = machine.encode(put("a", "v"));
  const front = [...machine.encode({ ...put("a", "v"), caller: APP }).slice(0, -plain.length)];
  for (const wrong of [
    front,
    front.slice(0, -1),
    [...front, ...front, ...plain],
    [front[0]!, 9, 0, 0, ...plain],
  ]) {
    assert.throws(() => machine.decode(Uint8Array.from(wrong)), { name: "MalformedCommand" });
  }
});

test("digest and hash tell states apart that differ only in a password", async () => {
  const [a, b] = await Promise.all(
    ["a", "b"].map(async (hash) => {
      const machine = await secured();
      apply(machine, accountCommand({ action: "userChangePassword", user: "root", hash }, MEMBER));
      return stateOf(machine);
    }),
  );
  assert.notEqual(a![0], b![0]);
  assert.notDeepEqual(a![1], b![1]);
});

test("the store itself refuses what has no caller, and leaves to root what the door has let through", async () => {
  const machine = await secured();
  const commands = [put("a", "v"), compact(1), accountCommand({ action: "roleAdd", role: "r" })];
  const outcomes = (caller?: Caller) => commands.map((one) => outcomeOf(apply(machine, { ...one, caller })));
  assert.deepEqual(outcomes(), ["userEmpty", "userEmpty", "userEmpty"]);
  assert.deepEqual(outcomes(APP), ["ok", "permissionDenied", "permissionDenied"]);
  assert.deepEqual(outcomes(MEMBER), ["ok", "ok", "ok"]);
  assert.equal(outcomeOf(await machine.query({ kind: "range", request: range("a") })), "userEmpty");
  assert.equal(outcomeOf(apply(machine, { kind: "leaseTimes", ballot: 1 })), "ok");
});

test("a list that has to wait does not show what was written after its right was revoked", async () => {
  const machine = await secured();
  const answer = machine.query({ kind: "range", request: range("a", { rangeEnd: "b" }), caller: APP });
  apply(machine, accountCommand({ action: "roleDelete", role: "app" }, MEMBER));
  apply(machine, { ...put("a", "later"), caller: MEMBER });
  assert.equal(outcomeOf(await answer), "permissionDenied");
});

test("listeners hear of changes in the replica's way of executing, and of snapshots", async () => {
  const machine = await secured();
  let changes = 0;
  machine.access.onChange(() => (changes += 1));
  machine.applyInSteps(accountCommand({ action: "roleDelete", role: "app" }, MEMBER), 1).next();
  await machine.restore((await secured()).snapshot());
  assert.equal(changes, 2);
});
