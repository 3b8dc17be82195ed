// Assembles the state machine of all objects of one replica. Its commands are the operations of
// `machine/operations.ts`, and not those of the program.

import { assert } from "../base/assert.js";
import { crc32 } from "../base/crc32.js";
import { mixNumber } from "../base/digest.js";
import { encodeUtf8 } from "../base/utf8.js";
import { shown } from "../library/for-products/files.js";
import {
  type CallOf,
  type CommandContext,
  type DurableState,
  namedCommands,
  type StateMachine,
} from "../library/for-products/machines.js";
import { builtInDriver, checkDriver, type SqliteDriver } from "../sqlite/shared/native/driver.js";
import { LEGACY_COMMANDS, runsProgram } from "./legacy/logged-calls.js";
import { DECODERS, type LogArguments, type LogName } from "./machine/formats/log.js";
import { inspectObject, pendingEffects, workPage } from "./machine/inspection.js";
import type { ObjectTypes } from "./machine/json-object.js";
import { type Types, typesOf } from "./machine/object-type.js";
import { Objects } from "./machine/objects.js";
import { answer, type Page } from "./machine/reading.js";
import type { Place } from "./machine/run/run.js";
import { SavedObjects, type Share } from "./machine/saved-objects.js";

export interface ObjectOptions<Types extends ObjectTypes> {
  /** The types of objects, by name. The names are stored. */
  readonly objects: Types;
  /** How many objects stay in memory. One of more than 512 bytes counts as several. Default: 20,000. */
  readonly cacheSize?: number | undefined;
  /** What better-sqlite3 exports. Default: `node:sqlite`. */
  readonly driver?: SqliteDriver | undefined;
}

type Executing<Name extends LogName> = (
  objects: Objects,
  argument: LogArguments[Name],
  context: CommandContext,
) => unknown;

function executing<Name extends LogName>(name: Name): Executing<Name> {
  const decode = DECODERS[name];
  return (objects, argument, context) => objects.execute(decode(argument), context);
}

const COMMANDS = {
  outcomes: executing("outcomes"),
  ...LEGACY_COMMANDS,
  define: executing("define"),
  adopt: executing("adopt"),
  amend: executing("amend"),
};

const QUERIES = {
  answer,
  ids: ({ store }: Objects, { prefix, after, limit }: Page): string[] =>
    store.database.objects.ids(prefix, after, limit),
  inspectObject,
  workPage,
  pendingEffects,
};

export type LogCommand = CallOf<typeof COMMANDS>;
export type LogQuery = CallOf<typeof QUERIES>;

export interface ObjectMachine extends StateMachine<LogCommand, unknown, LogQuery, unknown> {
  readonly objects: Objects;
  readonly durable: DurableState;
}

interface MachineOptions extends Omit<ObjectOptions<ObjectTypes>, "objects"> {
  readonly share?: Share;
  readonly place?: Place;
}

/** Throws a `TypeError` that names an invalid option. */
export function objectMachine(
  options: ObjectOptions<ObjectTypes> & MachineOptions,
  caller = "createNode",
): ObjectMachine {
  return machineWith(typesOf(options.objects), options, caller);
}

/** It applies outcomes. A logged call stops it, with `MachineMismatch`. */
export function machineWithoutProgram(driver: SqliteDriver): ObjectMachine {
  return machineWith(new Map(), { driver }, "createNode");
}

function machineWith(types: Types, options: MachineOptions, caller: string): ObjectMachine {
  const objects = new Objects(types, options.place ?? { shard: 0, shards: 1 });
  const { cacheSize = 20_000, driver = builtInDriver(caller), share = { copies: 1 } } = options;
  checkDriver(driver);
  if (!Number.isInteger(cacheSize) || cacheSize < 0 || cacheSize > 5_000_000)
    throw new TypeError(`cacheSize must be a number of objects from 0 to 5,000,000, not ${shown(cacheSize)}`);
  const direct = (run: (view: Objects) => unknown): unknown => run(objects);
  // The catalog takes the place of the first state and of the machine's migrations.
  const { machine, progress, resume } = namedCommands(
    // A batch never counts as growing, because the leader has asked that of each task in it.
    { commands: COMMANDS, queries: QUERIES, grows: runsProgram },
    {
      first: new Uint8Array(0),
      isFirst: () => false,
      start() {},
      complaint: () => null,
      rehearse() {},
      change: direct,
      read: direct,
    },
  );
  assert(machine.control !== undefined, "a machine of named commands has a control");
  const durable = new SavedObjects(objects, { driver, cacheSize, share, progress, resume });
  return {
    ...machine,
    control: { ...machine.control, first: undefined },
    snapshot: () => durable.snapshot(),
    restore: (chunks, meta) => durable.restore(chunks, meta !== undefined),
    digest: () => digestOf(objects, progress()),
    durable,
    objects,
  };
}

/** Until the first batch, it is the one of Synod 0.4.0. */
function digestOf(
  { store, catalog, effectCount, sessions, lastBatch }: Objects,
  progress: Uint8Array,
): number {
  const numbers = [store.digest >>> 0, catalog.sum ?? 0, effectCount];
  if (lastBatch !== null) numbers.push(crc32(encodeUtf8(lastBatch.id)));
  if (catalog.amendments !== undefined) numbers.push(catalog.amendments);
  return numbers.reduce(mixNumber, sessions.mixInto(crc32(progress)));
}
