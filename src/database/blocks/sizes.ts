// The sizes and times at which the pages change their behaviour. Searches make them tiny.

export interface PageSizes {
  /** How much a scratch file, an overlay or the store of old versions keeps in memory. The rest goes to disk. */
  readonly memoryBytes: number;
  /** A piece ends when it has this many bytes, or changes this many blocks. */
  readonly pieceBytes: number;
  readonly pieceBlocks: number;
  /** A save begins when this many bytes are unsaved, or this long after the first unsaved entry. */
  readonly saveBytes: number;
  readonly saveMs: number;
  /** Execution pauses while more is unsaved. At least `saveBytes`. */
  readonly mostUnsavedBytes: number;
  /** How many blocks are copied before other work gets a turn. */
  readonly stepBlocks: number;
  /** A long copy is synced after this many bytes, because one long sync would delay those of the log. */
  readonly syncBytes: number;
  /** How many recently changed blocks workers find in shared memory. */
  readonly sharedBlocks: number;
  /** The file does not grow into the last bytes of its disk, which deletes need for the journal and the log. */
  readonly spareBytes: number;
  /** Staged pieces are discarded when none has followed for at least this long. */
  readonly abandonedMs: number;
}

export const PAGE_SIZES: PageSizes = {
  memoryBytes: 2 << 20,
  pieceBytes: 1 << 20,
  pieceBlocks: 1024,
  saveBytes: 8 << 20,
  saveMs: 500,
  mostUnsavedBytes: 64 << 20,
  stepBlocks: 256,
  syncBytes: 16 << 20,
  sharedBlocks: 1024,
  spareBytes: 16 << 20,
  abandonedMs: 30_000,
};
