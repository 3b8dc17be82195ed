// What `simulate` finds in an upgrade of objects, without any invariant.
import assert from "node:assert/strict";
import { test } from "node:test";
import { jsonObject } from "../objects/index.js";
import { simulate } from "./index.js";

type State = Record<string, number>;
const adding = (field: string) => (state: State) => {
  state[field]! += 1;
};
const account = (field: string, add: (state: State) => void, migrations = {}) => ({
  account: jsonObject({ initial: { [field]: 0 }, commands: { add }, queries: {}, migrations }),
});
const rename = (state: State) => {
  state.balance = state.cents!;
  delete state.cents;
};
const upgradeTo = (objects: ReturnType<typeof account>, migrations = {}) =>
  simulate({
    objects: account("cents", adding("cents"), migrations),
    commands: () => ({ type: "account", key: "ann", call: "add" }),
    upgrade: { objects },
    commandsPerSeed: 10,
    seeds: 8,
  });

test("a field that is renamed everywhere passes, and one that a command or the migration forgets does not", async () => {
  await upgradeTo(account("balance", adding("balance"), { 2: rename }));
  await assert.rejects(
    upgradeTo(account("balance", adding("cents"), { 2: rename })),
    /cents is NaN after "add"/,
  );
  await assert.rejects(
    upgradeTo(account("balance", adding("balance"), { 2() {} })),
    /account "ann" lacks balance/,
  );
});

test("a migration that is merged late, and a command that goes on after it has returned, are found", async () => {
  await assert.rejects(
    upgradeTo(account("cents", adding("cents"), { 2() {}, 3() {} }), { 3() {} }),
    /migration 2 of account is new/,
  );
  const late = (state: State) => void queueMicrotask(() => adding("cents")(state));
  await assert.rejects(upgradeTo(account("cents", late)), /a change of the state has had no effect/);
});
