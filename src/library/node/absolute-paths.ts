// Makes the paths in a program's options absolute. Most are used only later, or again and again, and the program may
// change its working directory meanwhile. Invalid values are left unchanged, so that validation reports them.
import { resolve } from "node:path";
import { withAbsolutePemPaths } from "../../transport/tls/pem-source.js";
import { isPlain } from "../machine/plain.js";
import { isUrl } from "./s3/url.js";

type Convert = (value: unknown) => unknown;

function absolute(place: unknown): unknown {
  return typeof place === "string" && place !== "" && !isUrl(place) ? resolve(place) : place;
}

function converted<T>(given: T, conversions: Readonly<Record<string, Convert>>): T {
  if (typeof given !== "object" || given === null || Array.isArray(given)) return given;
  const fields = given as Readonly<Record<string, unknown>>;
  const changes = Object.entries(conversions)
    .map(([name, convert]) => [name, convert(fields[name])] as const)
    .filter(([name, value]) => value !== fields[name]);
  if (changes.length === 0) return given;
  // An instance of a class keeps its getters.
  const copy = isPlain(given) ? {} : Object.create(Object.getPrototypeOf(given));
  return Object.defineProperties(
    Object.assign(copy, given),
    Object.getOwnPropertyDescriptors(Object.fromEntries(changes)),
  );
}

/** For the options of a replica in any product. `inMemory` is a value of `dataDir` that is no path. */
export function withAbsolutePaths<Options>(options: Options, inMemory?: string): Options {
  return converted(options, {
    dataDir: (dataDir) => (dataDir === inMemory ? dataDir : absolute(dataDir)),
    backups: (backups) => converted(backups, { to: absolute }),
    restore: (restore) => converted(absolute(restore), { path: absolute, identity: absolute }),
    tls: withAbsolutePemPaths,
    admin: (admin) => converted(admin, { tls: withAbsolutePemPaths }),
  });
}

export function withAbsoluteRewindPaths<Options>(options: Options): Options {
  return converted(options, { from: absolute, to: absolute, dataDir: absolute, identity: absolute });
}
