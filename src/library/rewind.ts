// `rewind`: goes back to a moment for the state machines whose log only their own program can execute.

import { checkKnown } from "../base/known-options.js";
import { claimMachine } from "./machine/claim.js";
import { timeOfStamped } from "./machine/command-format.js";
import type { StateMachine } from "./machine/machine.js";
import { withAbsoluteRewindPaths } from "./node/absolute-paths.js";
import type { MachineSource } from "./node/embedded-storage.js";
import { shown } from "./node/option-values.js";
import { checkMachine } from "./node/replica-options.js";
import type { Moment } from "./node/rewind/moment.js";
import { parseMoment } from "./node/rewind/moment.js";
import type { Rewound, StateForm } from "./node/rewind/rewinding.js";
import { rewindTo } from "./node/rewind/rewinding.js";
import { OutOfReach } from "./node/rewind/route.js";
import { sourceOf } from "./node/rewind/source.js";
import type { CredentialsProvider } from "./node/s3/credentials-option.js";
import { checkCredentials } from "./node/s3/credentials-option.js";
import { placeRefusal } from "./node/s3/url.js";

/** The options of `rewind`. Give either `until` or `untilSlot`. */
export interface RewindOptions<Machine> {
  /** What the option `backups` has as `to`, or one backup there. */
  readonly from: string;
  /** The path of the new backup, which must not exist. It is not encrypted. */
  readonly to: string;
  /** As for `createReplica`, with the commands as they were at that time. No replica may be using it. */
  readonly machine: MachineSource<Machine>;
  /** A `Date`, a time with its zone, a span before now such as `"10m"`, or `"latest"`. */
  readonly until?: Date | string | undefined;
  /** The last slot to include. */
  readonly untilSlot?: number | undefined;
  /** A replica's data directory, whose log is used in place of an archive. It is only read. */
  readonly dataDir?: string | undefined;
  /** The path of a file with the secret key of encrypted backups. */
  readonly identity?: string | undefined;
  /** Gives the keys for `s3://`, in place of the `AWS_*` variables and files. */
  readonly credentials?: CredentialsProvider | undefined;
  /** Gets the part of the log that has been executed, from 0 to 1. */
  readonly onProgress?: ((share: number) => void) | undefined;
}

const OPTIONS = [
  "from",
  "to",
  "machine",
  "until",
  "untilSlot",
  "dataDir",
  "identity",
  "credentials",
  "onProgress",
];

/**
 * Writes a backup of the state at an earlier moment, for the option `restore`. Rejects with `BadBackup` if that moment
 * cannot be reached, and with `MachineMismatch` if `machine` gives another state than the cluster had. If the machine
 * has no digest, a process warning says that this could not be checked.
 */
export async function rewind<Command, Result, Query, Answer>(
  options: RewindOptions<StateMachine<Command, Result, Query, Answer>>,
): Promise<Rewound> {
  checkKnown("rewind", options, OPTIONS);
  const {
    from,
    to,
    machine: given,
    dataDir,
    identity,
    credentials,
    onProgress,
  } = withAbsoluteRewindPaths(options);
  for (const [name, path] of Object.entries({ from, to, dataDir: dataDir ?? ".", identity: identity ?? "." }))
    if (typeof path !== "string" || path === "")
      throw new TypeError(`${name} must be a path, not ${shown(path)}`);
  const refusal = placeRefusal(from);
  if (refusal !== null) throw new TypeError(`from: ${refusal}`);
  checkCredentials("rewind", credentials);
  const moment = momentOf(options);
  const warn = (text: string): void => process.emitWarning(text, "SynodWarning");
  let release = (): void => {};
  const open: StateForm["open"] = async (folder) => {
    release();
    const machine = typeof given === "function" ? await given(folder, warn) : given;
    checkMachine(machine);
    release = await claimMachine(machine, 0);
    if (machine.digest === undefined && machine.digestInSteps === undefined)
      warn("this state machine has no digest, so the rewound state cannot be checked against the cluster's");
    if (machine.control === undefined && source.dataDir !== undefined && moment.kind === "time")
      throw new OutOfReach("the log of this state machine has no times: use untilSlot");
    return machine;
  };
  const source = sourceOf(from, dataDir, {
    path: identity,
    option: "the option identity",
    credentials,
    warn,
  });
  return rewindTo({
    source,
    moment,
    to,
    formOf: async () => ({ open, file: null }),
    timeOf: timeOfStamped,
    dataDirOption: "the option dataDir",
    onProgress: (_, share) => onProgress?.(share),
  }).finally(() => release());
}

function momentOf({ until, untilSlot }: Pick<RewindOptions<never>, "until" | "untilSlot">): Moment {
  if ((until === undefined) === (untilSlot === undefined))
    throw new TypeError('rewind needs either until or untilSlot, such as until: "10m"');
  if (untilSlot === undefined)
    return parseMoment(String(until instanceof Date ? until.toJSON() : until), "until", Date.now());
  if (Number.isSafeInteger(untilSlot) && untilSlot > 0) return { kind: "slot", slot: untilSlot };
  throw new TypeError(`untilSlot must be a whole number from 1, not ${shown(untilSlot)}`);
}
