// What each slot does to the store. It overwrites and deletes keys and compacts, so that entries come and go.
import type { KvMachine } from "../../../src/server/kv/machine.js";
import { compact, del, put } from "../../../src/server/kv/requests/requests-for-tests.js";

export function executeSlot(machine: KvMachine, slot: number): void {
  for (let i = 0; i < 12; i += 1) machine.apply(put(`k${(5 * slot + i) % 30}`, `${slot}`.repeat(200 * i)));
  machine.apply(del(`k${slot}`));
  if (slot % 2 === 0) machine.apply(compact(machine.revision - 5));
}
