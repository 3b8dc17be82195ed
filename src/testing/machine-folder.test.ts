// A test may end without closing its cluster.
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { anySql } from "../sqlite/machines-for-tests.js";
import { MachineFolder, NO_FILES } from "./machine-folder.js";

test("a machine with open files is not left to the garbage collector", async () => {
  const folder = new MachineFolder(NO_FILES);
  const machine = await folder.open(() => anySql(), assert.fail).then((made) => new WeakRef(made));
  await nextTurn();
  setFlagsFromString("--expose-gc");
  runInNewContext("gc()");
  assert.notEqual(machine.deref(), undefined);
  await machine.deref()!.durable!.close();
  folder.remove();
});
