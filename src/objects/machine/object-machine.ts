// The state machine of all objects of one replica. The commands here are those of the log: their names and arguments
// are a stored format. A program's own commands are arguments of `call`.

import { crc32 } from "../../base/crc32.js";
import { mixNumber } from "../../base/digest.js";
import type { DurableState, StateMachine } from "../../library/machine/machine.js";
import { namedCommands } from "../../library/machine/named-commands.js";
import type { CallOf, CommandContext } from "../../library/machine/named-functions.js";
import { shown } from "../../library/node/option-values.js";
import { builtInDriver, checkDriver, type SqliteDriver } from "../../sqlite/driver.js";
import type { Effect } from "../store/store.js";
import type { DueRow } from "../store/table.js";
import type { Catalog, Entries } from "./catalog.js";
import { typeIn } from "./ids.js";
import type { ObjectTypes } from "./json-object.js";
import { typesOf } from "./object-type.js";
import { type AtTime, type Call, type Migrated, Objects, type RoutedCall } from "./objects.js";
import type { Packed } from "./outcomes.js";
import { answer, migrationOf } from "./reading.js";
import { SavedObjects, type Share } from "./saved-objects.js";

export interface ObjectOptions<Types extends ObjectTypes> {
  /** The types of objects, by name. The names are stored. */
  readonly objects: Types;
  /** How many objects stay in memory. One of more than 512 bytes counts as several. Default: 20,000. */
  readonly cacheSize?: number | undefined;
  /** What better-sqlite3 exports. Default: `node:sqlite`, which needs Node.js 22.16 or later. */
  readonly driver?: SqliteDriver | undefined;
}

/** The tables whose rows the leader works off. */
export type Queue = "objects" | "effects";

const COMMANDS = {
  call: (objects: Objects, call: Call, context: CommandContext) => objects.call(call, context),
  routed: (objects: Objects, call: RoutedCall, context: CommandContext): Packed =>
    objects.routed(call, context),
  batch: (objects: Objects, calls: readonly RoutedCall[], context: CommandContext) =>
    objects.batch(calls, context),
  alarm: (objects: Objects, at: AtTime, context: CommandContext) => objects.alarm(at, context),
  postpone: (objects: Objects, at: AtTime) => objects.postpone(at),
  migrate: (objects: Objects, migrated: Migrated) => objects.migrate(migrated),
  effectDone: (objects: Objects, id: string) => objects.store.deleteEffect(id),
  effectFailed: (objects: Objects, at: AtTime) => objects.retryEffect(at),
  define: (objects: Objects, given: readonly [generation: number, entries: Entries]) =>
    objects.define(...given),
  adopt: (objects: Objects, catalog: Catalog) => objects.adopt(catalog),
};

const QUERIES = {
  answer,
  migration: migrationOf,
  ids: ({ store }: Objects, page: readonly [prefix: string, after: string, limit: number]) =>
    store.database.objects.ids(...page),
  upcoming: ({ store }: Objects, [queue, limit]: readonly [Queue, number]): DueRow[] =>
    store.database[queue].nextDue(limit),
  firstAlarm: ({ store }: Objects, id: string) => store.get(id)?.alarms[0]?.[0],
  effect: ({ store }: Objects, id: string): Effect | null => store.effect(id),
};

export type LogCommand = CallOf<typeof COMMANDS>;
export type LogQuery = CallOf<typeof QUERIES>;

export interface ObjectMachine extends StateMachine<LogCommand, unknown, LogQuery, unknown> {
  readonly objects: Objects;
  readonly durable: DurableState;
}

/** Throws a `TypeError` that names an invalid option. */
export function objectMachine(
  options: ObjectOptions<ObjectTypes> & { readonly share?: Share },
  caller = "createNode",
): ObjectMachine {
  const objects = new Objects(typesOf(options.objects));
  const { cacheSize = 20_000, driver = builtInDriver(caller), share = { copies: 1 } } = options;
  checkDriver(driver);
  if (!Number.isInteger(cacheSize) || cacheSize < 0 || cacheSize > 5_000_000)
    throw new TypeError(`cacheSize must be a number of objects from 0 to 5,000,000, not ${shown(cacheSize)}`);
  const direct = (run: (view: Objects) => unknown): unknown => run(objects);
  // The catalog takes the place of the first state and of the machine's migrations.
  const { machine, progress, resume } = namedCommands(
    { commands: COMMANDS, queries: QUERIES, grows: (command) => grows(objects, command) },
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
  const durable = new SavedObjects(objects, { driver, cacheSize, share, progress, resume });
  return {
    ...machine,
    control: { ...machine.control!, first: undefined },
    snapshot: () => durable.snapshot(),
    restore: (chunks) => durable.restore(chunks),
    digest: () =>
      [objects.store.digest >>> 0, objects.catalog.sum ?? 0, objects.effectCount].reduce(
        mixNumber,
        objects.sessions.mixInto(crc32(progress())),
      ),
    durable,
    objects,
  };
}

/** Alarms wait for space, but an effect that has run should not run again because of a full disk. */
function grows({ types }: Objects, command: LogCommand): boolean {
  const call = "call" in command ? command.call : "routed" in command ? command.routed[1] : null;
  // The calls of a refused batch are proposed one by one.
  if (call === null) return "alarm" in command || "batch" in command;
  const [id, name, , argument] = call;
  return types.get(typeIn(id))?.grows?.({ [name]: argument }) ?? true;
}
