// What a product needs to read and write backups, and to open or prepare a data directory.

export { BackupReader } from "../node/backup/backup-reader.js";
export { NodeMedium } from "../node/backup/medium.js";
export { foundingSeriesOf } from "../node/backup/names.js";
export { marksOfCluster } from "../node/backup/origin.js";
export type { BackupFormat, BackupOwner, BackupPlan } from "../node/backup/plan.js";
export { type Directory, ScheduledBackups } from "../node/backup/scheduled-backups.js";
export { BackupSeries } from "../node/backup/series.js";
export { NodeDisk } from "../node/directory/node-disk.js";
export { type DataDirectory, setAside } from "../node/directory/set-aside.js";
export { assertHasReplica, hasState, SET_ASIDE, STORE_NAME } from "../node/directory/whole-directory.js";
export { isOfDirectory } from "../node/directory/whose-directory.js";
export { checkSnapshotFile } from "../node/embedded-backups.js";
export { withBackup } from "../node/embedded-storage.js";
export { OUSTED_NAME, Ousted, type Ousting, readOusting } from "../replica/health/ousted-file.js";
export { SnapshotFiles } from "../replica/snapshots/files.js";
export {
  decodeFirstSector,
  FORMAT as SNAPSHOT_FORMAT,
  FrameWalk,
  META,
  payloadOf,
  SECTOR,
  type SnapshotInfo,
} from "../replica/snapshots/format.js";
export { snapshotName } from "../replica/snapshots/names.js";
export type { RestoreSource } from "../replica/startup/restoring.js";
export { decodeMeta, encodeMeta, type NotedDigest } from "../replica/state/meta.js";
export type { DiskFile } from "../wal/disk.js";
export { GENESIS_NAME, readIdentity, readStored, type StoredIdentity } from "../wal/identity.js";
export { compactedUpToOf, IDENTITY_NAME, mayHaveTakenPart } from "../wal/open-log.js";
export { SEGMENT_BYTES } from "../wal/wal.js";
