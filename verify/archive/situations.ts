// What a campaign with an archive must come across.

export const ARCHIVE_SITUATIONS = [
  "another process continues a chain",
  "a chain is deleted with its backup",
  "the pieces of an archive overlap",
  "an archive has a gap",
  "a rewind reaches a slot",
  "a rewind reaches a time",
  "a rewind is refused because of a lost piece",
  "a rewind is refused because of several histories",
  "a time is unknown after a restart",
  "a rewind uses the log of a data directory",
  "a restored cluster archives to the same place",
  "a copy of a cluster archives to the same place",
] as const;

export type ArchiveSituation = (typeof ARCHIVE_SITUATIONS)[number];
