// Helpers for a product's own files, ports and options. They load no replica, so worker threads can use them.

export { withAbsolutePaths } from "../node/absolute-paths.js";
export { announceLeftoversTo, deleteLeftoversOf, deletingAfter } from "../node/backup/leftovers.js";
export {
  chunksOf,
  type Fill,
  partNameOf,
  withPart,
  withTemporaryFile,
  writeChecked,
} from "../node/backup/local-files.js";
export { isClusterWorker } from "../node/cluster-mode.js";
export { SQLITE_MAGIC } from "../node/database-file.js";
export { fileErrorIn, ofDataDirectory } from "../node/directory/file-errors.js";
export {
  exists,
  removeFile,
  renameFile,
  syncDirectory,
  syncDirectoryNow,
} from "../node/directory/file-names.js";
export { checkDescriptors, checkDescriptorsForThread } from "../node/directory/free-descriptors.js";
export { makeDirectory } from "../node/directory/make-directory.js";
export { listenAt } from "../node/network/listen.js";
export { checkToken, fingerprintOf, hasToken } from "../node/network/tokens.js";
export { NodeClock } from "../node/node-clock.js";
export { parseAddress, shown } from "../node/option-values.js";
export { fillRandom, randomHex } from "../node/random-hex.js";
