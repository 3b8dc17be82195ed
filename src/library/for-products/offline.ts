// What a product needs for the commands that work on stopped data directories and on backups.

export { type Inspection, KEEP_DAMAGED } from "../offline/inspection.js";
export { firstMarked, type Product, STATE_MACHINE } from "../offline/product.js";
export { createRestored, restoredSumOf } from "../offline/restored-directory.js";
export { copyStateFolder, filesInFolder, withStateCopy } from "../offline/state-copy.js";
export { StoppedReplica } from "../offline/stopped-replica.js";
export { membersAmong, type Survivors, withSurvivors } from "../offline/survivors.js";
export type { RestoredFrom } from "../wal/identity.js";
