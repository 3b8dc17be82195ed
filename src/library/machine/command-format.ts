// How a machine with named commands encodes them: a byte for the kind, what the replica has added, and the command as
// JSON, or else in the format of states. JSON text, which machines with `apply` write, never starts with such a byte.
import { concatBytes } from "../../base/bytes.js";
import { decodeUtf8, encodeUtf8 } from "../../base/utf8.js";
import { stateIn } from "./json-state.js";
import type { SeedExtension, Stamp } from "./machine.js";
import type { Manifest } from "./manifest.js";
import { FORMAT } from "./state-format.js";

/** Followed by the time and the seed. */
const COMMAND = 1;
/** Followed by the time, the seed and the ballot. */
const TIED_COMMAND = 2;
/** Followed by a ballot. */
const BEGIN = 3;
/** Followed by a version. */
const RAISE = 4;
/** Followed by a version, and as JSON the numbers of the migrations that lead to it, or the rest of a `Raise`. */
const MIGRATE = 5;
/** Followed by a version and its first state, which becomes the state if no command has been executed. */
const START = 6;
/** Followed by a version and its first state, which is only recorded. */
const RECORD = 7;
/** Followed by the time and the seed, and by the extension of the seed in place of the ballot. */
const EXTENDED_COMMAND = 16;
/** Followed by the time, the seed, the ballot and the extension of the seed. */
const EXTENDED_TIED_COMMAND = 17;
/** Followed by the time of the state, and the time to replace it with. */
const RESET_TIME = 18;

/** Another machine's bytes can give any number, and no date is later than this. */
const MOST_TIME = 8.64e15;

const SEED_AT = 9;
const BALLOT_AT = 13;
const TIED_HEAD = 21;
const EXTENSION_BYTES = 12;
const RESET_BYTES = 17;
const LONGEST_HEAD = TIED_HEAD + EXTENSION_BYTES;

/** Up to this length, a loop takes less time than the encoder needs to allocate its result. */
const SHORT_BYTES = 256;

/** Creating a `DataView` for every command would take longer than copying its few bytes. */
const head = new Uint8Array(LONGEST_HEAD);
const view = new DataView(head.buffer);

export type Encoded =
  { readonly kind: "command"; readonly stamp: Stamp; readonly call: unknown } | Control | TimeReset;

export interface TimeReset {
  readonly kind: "resetTime";
  readonly from: number;
  readonly to: number;
}

/** A command of the library itself. `number` is a ballot for `begin`, otherwise a version. */
export type Control =
  | { readonly kind: "begin"; readonly number: number }
  | Raise
  | { readonly kind: "start" | "record"; readonly number: number; readonly first: Uint8Array };

export interface Raise {
  readonly kind: "raise";
  readonly number: number;
  readonly migrations: readonly number[];
  /** The time for the migrations. Logs of Synod 0.3.0 lack it. */
  readonly now?: number | undefined;
  /** What the cluster records from then on. Logs of Synod 0.4.0 lack it, and `scripts` too. */
  readonly manifest?: Manifest | undefined;
  /** The text of each of the `migrations`, if they are scripts and not too large. */
  readonly scripts?: readonly string[] | undefined;
}

export function encodeStamped(call: string | Uint8Array, stamp: Stamp): Uint8Array {
  const { now, seed, seedExtension, ballot } = stamp;
  let headBytes = ballot === undefined ? BALLOT_AT : TIED_HEAD;
  view.setFloat64(1, now);
  view.setUint32(SEED_AT, seed);
  if (ballot !== undefined) view.setFloat64(BALLOT_AT, ballot);
  if (seedExtension === undefined) head[0] = ballot === undefined ? COMMAND : TIED_COMMAND;
  else {
    head[0] = ballot === undefined ? EXTENDED_COMMAND : EXTENDED_TIED_COMMAND;
    for (let i = 0; i < seedExtension.length; i += 1) view.setUint32(headBytes + 4 * i, seedExtension[i]!);
    headBytes += EXTENSION_BYTES;
  }
  return typeof call === "string" ? withHead(headBytes, call) : longWithHead(headBytes, call);
}

export function encodeTimeReset({ from, to }: TimeReset): Uint8Array {
  head[0] = RESET_TIME;
  view.setFloat64(1, from);
  view.setFloat64(SEED_AT, to);
  return head.slice(0, RESET_BYTES);
}

export function encodeControl(control: Control): Uint8Array {
  view.setFloat64(1, control.number);
  if ("first" in control) {
    head[0] = control.kind === "start" ? START : RECORD;
    return concatBytes([head.subarray(0, SEED_AT), control.first]);
  }
  const migrates =
    control.kind === "raise" && (control.migrations.length > 0 || control.manifest !== undefined);
  head[0] = control.kind === "begin" ? BEGIN : migrates ? MIGRATE : RAISE;
  if (!migrates) return withHead(SEED_AT, "");
  const { migrations, now, manifest, scripts } = control;
  const hasOnlyNumbers = now === undefined && manifest === undefined;
  return withHead(
    SEED_AT,
    JSON.stringify(hasOnlyNumbers ? migrations : { migrations, now, manifest, scripts }),
  );
}

function withHead(headBytes: number, json: string): Uint8Array {
  return shortWithHead(headBytes, json) ?? longWithHead(headBytes, encodeUtf8(json));
}

/** Most commands are short ASCII text, for which one small array is several times faster. Null for all others. */
function shortWithHead(headBytes: number, json: string): Uint8Array | null {
  const size = headBytes + json.length;
  if (size > SHORT_BYTES) return null;
  const bytes = new Uint8Array(size);
  for (let i = 0; i < headBytes; i += 1) bytes[i] = head[i]!;
  for (let i = 0; i < json.length; i += 1) {
    const unit = json.charCodeAt(i);
    if (unit > 0x7f) return null;
    bytes[headBytes + i] = unit;
  }
  return bytes;
}

function longWithHead(headBytes: number, body: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(headBytes + body.length);
  for (let i = 0; i < headBytes; i += 1) bytes[i] = head[i]!;
  bytes.set(body, headBytes);
  return bytes;
}

/** Whether a machine with `apply` has written the command. */
export function isJsonText(bytes: Uint8Array): boolean {
  return bytes.length > 0 && bytes[0]! >= 0x20;
}

/** Whether a machine with named commands has written the command. */
export function isStamped(bytes: Uint8Array): boolean {
  if (bytes.length < SEED_AT) return false;
  const kind = bytes[0]!;
  return (kind >= COMMAND && kind <= RECORD) || (kind >= EXTENDED_COMMAND && kind <= RESET_TIME);
}

/** When a caller's command was proposed; undefined for any other bytes. */
export function timeOfStamped(bytes: Uint8Array): number | undefined {
  const isOfCaller = [COMMAND, TIED_COMMAND, EXTENDED_COMMAND, EXTENDED_TIED_COMMAND].includes(bytes[0] ?? 0);
  if (!isOfCaller || bytes.length < SEED_AT) return undefined;
  const time = Math.floor(new DataView(bytes.buffer, bytes.byteOffset).getFloat64(1));
  return time > 0 && time < MOST_TIME ? time : undefined;
}

function headBytesOf(kind: number | undefined): number {
  switch (kind) {
    case COMMAND:
      return BALLOT_AT;
    case TIED_COMMAND:
      return TIED_HEAD;
    case EXTENDED_COMMAND:
      return BALLOT_AT + EXTENSION_BYTES;
    case EXTENDED_TIED_COMMAND:
      return TIED_HEAD + EXTENSION_BYTES;
    case RESET_TIME:
      return RESET_BYTES;
    default:
      return SEED_AT;
  }
}

/** Throws a `TypeError` if the bytes are not a command. */
export function decodeStamped(bytes: Uint8Array): Encoded {
  const kind = bytes[0];
  const headBytes = headBytesOf(kind);
  if (!isStamped(bytes) || bytes.length < headBytes) throw new TypeError("not a command");
  for (let i = 0; i < headBytes; i += 1) head[i] = bytes[i]!;
  const number = view.getFloat64(1);
  if (kind === BEGIN) return { kind: "begin", number };
  if (kind === RAISE) return { kind: "raise", number, migrations: [] };
  if (kind === START || kind === RECORD)
    return { kind: kind === START ? "start" : "record", number, first: bytes.slice(headBytes) };
  if (kind === MIGRATE) {
    const json = jsonIn(bytes, headBytes) as number[] | Omit<Raise, "kind" | "number">;
    return { kind: "raise", number, ...(Array.isArray(json) ? { migrations: json } : json) };
  }
  if (kind === RESET_TIME) return { kind: "resetTime", from: number, to: view.getFloat64(SEED_AT) };
  const isTied = kind === TIED_COMMAND || kind === EXTENDED_TIED_COMMAND;
  const isExtended = kind === EXTENDED_COMMAND || kind === EXTENDED_TIED_COMMAND;
  const stamp: Stamp = {
    now: number,
    seed: view.getUint32(SEED_AT),
    seedExtension: isExtended ? extensionAt(headBytes - EXTENSION_BYTES) : undefined,
    ballot: isTied ? view.getFloat64(BALLOT_AT) : undefined,
  };
  const call = bytes[headBytes] === FORMAT ? stateIn(bytes.subarray(headBytes)) : jsonIn(bytes, headBytes);
  return { kind: "command", stamp, call };
}

function extensionAt(at: number): SeedExtension {
  return [view.getUint32(at), view.getUint32(at + 4), view.getUint32(at + 8)];
}

function jsonIn(bytes: Uint8Array, from: number): unknown {
  const json = decodeUtf8(bytes, from);
  if (json === null) throw new TypeError("not a command: it is not valid UTF-8");
  return JSON.parse(json);
}
