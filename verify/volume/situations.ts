// What the runs of the search `volume` must come across, beside the faults of the database.

export const VOLUME_SITUATIONS = [
  "a takeover loses changes that were not synced",
  "a takeover keeps changes that were not synced",
  "an owner finds that it has lost its epoch",
  "a commit is repeated",
  "a commit of unknown outcome has applied",
  "a read is repeated",
  "a file without a name is written",
  "a takeover finds garbage",
  "a write is refused for lack of space",
  "a file is overwritten without space",
  "a rename replaces a directory",
  "two names are exchanged",
  "a successor waits for the lease to end",
  "an owner gives up",
  "a mount fails",
  "an owner releases the volume",
  "a keeper kills the command of a stuck supervisor",
  "the gate holds back an answer for good",
  "one bad link restarts nothing",
  "a dead owner is replaced in time",
  "a broken release goes round the machines",
  "a switchover is refused",
  "a switchover moves the command and the leadership",
  "the last answers pass the gate after a release",
  "a backup of a busy volume is restored on new machines",
  "all are stopped at once",
] as const;

export type Reach = (situation: (typeof VOLUME_SITUATIONS)[number]) => void;
