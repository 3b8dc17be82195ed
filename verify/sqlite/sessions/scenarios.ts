// The scenarios of the searches `sessions` and `sqlite`.
import type { Scenarios } from "../../scenario.js";

export const SCENARIOS: Scenarios = {
  "reads-beside-transactions": { act: ["single", "burst", "transaction"], usesLogTable: true },
  "dropped-keys": { mishap: "a violated key is dropped" },
  "deposed-holders": { losesLocks: false, deposesHolder: true },
};
