// A type of object as this program defines it, checked.
import { checkKnown } from "../../base/known-options.js";
import { shown } from "../../library/for-products/files.js";
import {
  checkData,
  checkFunctions,
  checkSynchronous,
  isPlain,
  isReservedName,
  NamedMethods,
  treeOf,
  versionsOf,
} from "../../library/for-products/machines.js";
import { encodeLimited } from "../store/records.js";
import type { CatalogEntry } from "./catalog.js";

const OPTIONS = ["initial", "commands", "queries", "effects", "version", "migrations", "onceMs", "grows"];
const DAY_MS = 86_400_000;
const MOST_ONCE_MS = 36_500 * DAY_MS;

/** For a command that is async. */
export const USE_AN_EFFECT =
  "a command must be done when it returns, so put asynchronous work into an effect";

type Functions = Readonly<Record<string, (...given: unknown[]) => unknown>>;

interface Given {
  readonly initial: object;
  readonly commands: Functions;
  readonly queries: Functions;
  readonly effects?: Functions;
  readonly migrations?: Functions;
  readonly onceMs?: number;
  readonly grows?: (command: object) => boolean;
}

export class ObjectType {
  readonly name: string;
  readonly commands: NamedMethods;
  readonly queries: NamedMethods;
  readonly queryNames: readonly string[];
  readonly effects: Functions;
  readonly migrations: Functions;
  readonly grows: Given["grows"];
  readonly entry: CatalogEntry;

  /** Throws a `TypeError` that names the invalid option. */
  constructor(name: string, options: unknown) {
    checkKnown("jsonObject", options, OPTIONS);
    const given = options as Given;
    checkFunctions(given, "jsonObject");
    const { initial, commands, queries, effects = {}, migrations, onceMs = DAY_MS, grows } = given;
    checkData(initial, "initial");
    if (!isRecord(effects) || Object.values(effects).some((effect) => typeof effect !== "function"))
      throw new TypeError(
        "effects must be an object of functions by name: { mail: async (argument) => { ... } }",
      );
    if (!Number.isInteger(onceMs) || onceMs < 1 || onceMs > MOST_ONCE_MS)
      throw new TypeError(
        `onceMs must be a whole number of milliseconds, from 1 up to 100 years, not ${shown(onceMs)}`,
      );
    if (grows !== undefined && typeof grows !== "function")
      throw new TypeError("grows must be a function: (command) => whether it may make the state larger");
    for (const [command, method] of Object.entries(commands))
      checkSynchronous(`commands.${command}`, method, USE_AN_EFFECT);
    for (const [number, migration] of Object.entries(migrations ?? {}))
      checkSynchronous(`migrations[${number}]`, migration, "it must have changed the state when it returns");
    const { version, numbers } = versionsOf(given);
    this.name = name;
    this.commands = new NamedMethods("command", commands, name);
    this.queries = new NamedMethods("query", queries, name);
    this.queryNames = Object.keys(queries);
    this.effects = { ...effects };
    this.migrations = { ...migrations };
    this.grows = grows;
    this.entry = {
      version,
      migrations: numbers,
      initial: encodeLimited(treeOf(initial), "initial"),
      commands: Object.keys(commands).sort(),
      effects: Object.keys(effects).sort(),
      onceMs,
    };
  }
}

export type Types = ReadonlyMap<string, ObjectType>;

/** Checks the option `objects`. */
export function typesOf(objects: unknown): Types {
  const form = "objects must have at least one jsonObject, by name, such as { cart }";
  if (!isRecord(objects) || Object.keys(objects).length === 0)
    throw new TypeError(`${form}, not ${shown(objects)}`);
  const types = new Map<string, ObjectType>();
  for (const [name, type] of Object.entries(objects)) {
    if (!isTypeName(name) || isReservedName(name)) {
      throw new TypeError(
        `a type of object cannot have the name ${JSON.stringify(name)}: choose another, of up to 64 letters, digits, _ and -`,
      );
    }
    if (!isRecord(type) || !("initial" in type))
      throw new TypeError(`objects.${name} is not a jsonObject: ${form}`);
    types.set(name, new ObjectType(name, type));
  }
  return types;
}

export function isTypeName(name: unknown): name is string {
  return typeof name === "string" && /^[A-Za-z_][\w-]{0,63}$/.test(name);
}

function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null && !Array.isArray(value) && isPlain(value);
}
