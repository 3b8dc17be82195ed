// Loads a program's objects from a module, because functions cannot be sent to a thread.
import { existsSync } from "node:fs";
import { createRequire } from "node:module";
import { fileURLToPath } from "node:url";
import { shown } from "../../../library/for-products/files.js";
import type { SqliteDriver } from "../../../sqlite/shared/native/driver.js";
import type { ObjectTypes } from "../../machine/json-object.js";
import type { ObjectOptions } from "../../object-machine.js";

const ADVICE: Readonly<Record<string, string>> = {
  ERR_REQUIRE_ASYNC_MODULE: "neither it nor its imports may use top-level await",
  ERR_REQUIRE_CYCLE_MODULE: "it must not be, or import, the module that calls createNode",
};

/** Null if the option `objects` has the types themselves. */
export function modulePathOf(objects: unknown): string | null {
  const url = (objects as Partial<URL> | undefined)?.href ?? objects;
  if (typeof url !== "string") return null;
  if (url.startsWith("file:")) return fileURLToPath(url);
  throw new TypeError(
    `objects must be a file: URL, such as import.meta.resolve("./objects.js"), not ${shown(url)}`,
  );
}

/** Throws a `TypeError`, or what the module throws. */
export function loadProgram(path: string, driver?: SqliteDriver): ObjectOptions<ObjectTypes> {
  const exported = exportsOf(path);
  const types = Object.entries(exported).filter(([, value]) =>
    ["initial", "commands"].every((name) => name in Object(value)),
  );
  if (types.length === 0)
    throw new TypeError(
      `${path} exports no jsonObject: export each by name, as in export const cart = jsonObject(...)`,
    );
  return { objects: Object.fromEntries(types) as ObjectTypes, driver: driver ?? exported.driver };
}

function exportsOf(path: string): Record<string, unknown> & { readonly driver?: SqliteDriver } {
  if (!existsSync(path)) throw new TypeError(`cannot load the objects from ${path}: there is no such file`);
  try {
    return createRequire(path)(path);
  } catch (cause) {
    const advice = ADVICE[(cause as NodeJS.ErrnoException | undefined)?.code ?? ""];
    throw advice === undefined
      ? cause
      : new TypeError(`cannot load the objects from ${path}: ${advice}`, { cause });
  }
}
