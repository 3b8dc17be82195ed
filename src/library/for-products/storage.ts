// What a product needs to read and write backups, and the data directory of a stopped replica.

export { NodeMedium } from "../node/backup/medium.js";
export { foundingSeriesOf, parseBackupName } from "../node/backup/names.js";
export { marksOfCluster } from "../node/backup/origin.js";
export type { Reading } from "../node/backup/places.js";
export type { BackupFormat, BackupOwner, BackupPlan } from "../node/backup/plan.js";
export { type Directory, ScheduledBackups } from "../node/backup/scheduled-backups.js";
export { BackupSeries } from "../node/backup/series.js";
export { type DirectoryLock, lockDirectory, lockForReading } from "../node/directory/directory-lock.js";
export { NodeDisk } from "../node/directory/node-disk.js";
export { otherStoreIn } from "../node/directory/other-stores.js";
export { type DataDirectory, setAside } from "../node/directory/set-aside.js";
export {
  assertHasReplica,
  assertWhole,
  hasState,
  isHalfRestored,
  memberDataIn,
  SET_ASIDE,
  STORE_NAME,
  UNFINISHED,
  WORKSHOP,
} from "../node/directory/whole-directory.js";
export { isOfDirectory } from "../node/directory/whose-directory.js";
export { checkSnapshotFile } from "../node/embedded-backups.js";
export { withBackup } from "../node/embedded-storage.js";
export type { Rewound, StateForm } from "../node/rewind/rewinding.js";
export { openArchive, type Source, withBackupAt } from "../node/rewind/source.js";
export { FENCE_NAME, readFence, untilCopied } from "../replica/health/fence-file.js";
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
export {
  DAMAGED as SNAPSHOT_DAMAGED,
  DIVERGED as SNAPSHOT_DIVERGED,
  NAME as SNAPSHOT_NAME,
  NEW as SNAPSHOT_NEW,
  PART as SNAPSHOT_PART,
  snapshotName,
} from "../replica/snapshots/names.js";
export { aboveOldBallots, type RestoreSource } from "../replica/startup/restoring.js";
export { executeSurviving } from "../replica/startup/survivor.js";
export { readDigests } from "../replica/state/digest-file.js";
export {
  decodeMeta,
  encodeMeta,
  membershipsWith,
  type NotedDigest,
  type Periods,
  periodsOf,
} from "../replica/state/meta.js";
export { WITNESS_NAME, WitnessState } from "../replica/state/witness-state.js";
export type { Disk, DiskFile } from "../wal/disk.js";
export {
  checkGenesis,
  checkNew,
  GENESIS_NAME,
  type IdentityFile,
  LOCK_NAME,
  makeRestored,
  type RestoredFrom,
  readGenesis,
  readIdentity,
  readStored,
  type StoredIdentity,
  UNASSIGNED,
} from "../wal/identity.js";
export { isMemberFile } from "../wal/member-files.js";
export {
  checkFiles,
  compactedUpToOf,
  IDENTITY_NAME,
  mayHaveTakenPart,
  type RecoveredLog,
  recover,
} from "../wal/open-log.js";
export type { Claim } from "../wal/ownership.js";
export { isBehind, newestOf, PROMISE_NAMES, type PromiseState, readPromises } from "../wal/promise-file.js";
export { SECTOR as LOG_SECTOR } from "../wal/record-codec.js";
export type { DamagedPlace } from "../wal/recovery.js";
export { isHeaderIntact, segmentName, segmentsAmong } from "../wal/segment-files.js";
export { FAULTY } from "../wal/slot-index.js";
export { mergeLogs, type ReadableLog, SurvivingLog } from "../wal/surviving-log.js";
export { readPart } from "../wal/unreadable.js";
export { SEGMENT_BYTES } from "../wal/wal.js";
