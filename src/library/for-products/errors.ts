// The errors that products throw and catch, and the wording of faults.

export { AILMENT_TEXTS } from "../faults/ailment-text.js";
export type { FaultCode } from "../faults/fault-code.js";
export { fault, inWording, say } from "../faults/sentence.js";
export { LIBRARY_WORDING, libraryWording, type Newcomer, type Wording } from "../faults/wording.js";
export { MachineMismatch, StateClosed, StateCorrupt, StateNotWritable } from "../machine/machine.js";
export { checkCommandSize, MAX_COMMAND_BYTES } from "../replica/calls/command-limit.js";
export {
  Closed,
  CommandRefused,
  CommandTooLarge,
  isBusy,
  NoSpace,
  nullIfBusy,
  OutcomeUnknown,
  Overloaded,
  Unavailable,
} from "../replica/calls/errors.js";
export { MemberError, type MemberErrorCode, MemberRemoved } from "../replica/members/member-error.js";
export { BadBackup } from "../replica/snapshots/bad-backup.js";
export { DataDirectoryError } from "../wal/data-directory-error.js";
