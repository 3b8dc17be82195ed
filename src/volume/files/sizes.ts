// The bounds of a volume (M10). The search runs it with tiny ones.

export interface VolumeSizes {
  /** A commit begins at once when a batch is so large. At twice that, changes wait. A thin link lowers both. */
  readonly batchBytes: number;
  /** A write that does not fit into the open batch is made in steps, which are multiples of this size. */
  readonly writeStepBytes: number;
  /** Between once and twice so much of what was committed last stays in memory. */
  readonly cachedBytes: number;
  /** One step deletes at most so many chunks. */
  readonly stepChunks: number;
  /** Nothing grows into the last so many bytes of the disk, which the log and deletions need. */
  readonly reservedBytes: number;
}

export const VOLUME_SIZES: VolumeSizes = {
  // So a full batch usually fits into one entry of the log, and is not staged in pieces.
  batchBytes: 384 << 10,
  // No page of a common database is larger.
  writeStepBytes: 64 << 10,
  cachedBytes: 8 << 20,
  stepChunks: 2048,
  reservedBytes: 128 << 20,
};
