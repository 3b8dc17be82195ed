// What a product needs to write its state machine.

export { randomOf } from "../machine/command-random.js";
export { copyOf } from "../machine/copy.js";
export { differingPaths } from "../machine/differing-paths.js";
export { jsonMachine } from "../machine/json-machine.js";
export { checkFunctions } from "../machine/json-options.js";
export { stateBytes, stateBytesUpTo, stateIn } from "../machine/json-state.js";
export { checkData, treeOf } from "../machine/json-value.js";
export type {
  DurableState,
  ScrubStep,
  Stamp,
  StateMachine,
  StatePlace,
} from "../machine/machine.js";
export { conflictOfScripts, type MigrationLabel } from "../machine/manifest.js";
export { MigrationFailed } from "../machine/migration-failed.js";
export { isReservedName, NamedMethods } from "../machine/named-calls.js";
export { namedCommands } from "../machine/named-commands.js";
export type {
  AnyFunctions,
  CallOf,
  CheckedCommands,
  CheckedNames,
  CommandContext,
  CommandFunctions,
  NameOf,
  QueryContext,
  QueryFunctions,
  ResultOf,
} from "../machine/named-functions.js";
export type { NamedState } from "../machine/named-state.js";
export { describeKind, isPlain } from "../machine/plain.js";
export { decodeProgress, encodeProgress, importedProgress, NO_PROGRESS } from "../machine/progress.js";
export { isObject, type Owner } from "../machine/recording/journal.js";
export { Recording } from "../machine/recording/recording.js";
export { refuseReturnedState } from "../machine/returned-state.js";
export { makeSlot } from "../machine/slot.js";
export { OBJECT } from "../machine/state-format.js";
export { FOREIGN, flawOf, kindOf } from "../machine/storable.js";
export { checkSynchronous, isPromise } from "../machine/synchronous.js";
export { versionsOf } from "../machine/versions.js";
