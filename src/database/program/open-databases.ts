// The databases that this process has open, by directory. Frameworks load a module once for each bundle, and again
// after each edit, so the list is on `globalThis`, where every copy of this module finds it.
import { existsSync, realpathSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";

/** Other versions of Synod in the process read this too. */
export interface Opened<Database> {
  readonly database: Database;
  isOpen(): boolean;
  /** It is true until the close has ended. Releases before 0.8.0 lack it. */
  hasDirectory?(): boolean;
}

const KEY = Symbol.for("synod.openDatabases");
/** The options that say which replica of which cluster it is. */
const IDENTITY = ["id", "members", "address", "listen", "join", "discover", "token"] as const;

type Options = { readonly dataDir: string } & { readonly [Name in (typeof IDENTITY)[number]]?: unknown };
type Entry<Database> = Opened<Database> & { readonly identity: Readonly<Record<string, string>> };

/** Calls `open` unless the directory is open already. Throws a `TypeError` if it is open as another replica. */
export function openOnce<Database>(
  options: Options,
  open: (followsOwnReplica: boolean) => Opened<Database>,
): Database {
  const holder = globalThis as { [KEY]?: Map<string, Entry<Database>> };
  holder[KEY] ??= new Map();
  const entries = holder[KEY];
  for (const [path, entry] of entries) if (!entry.isOpen() && !entry.hasDirectory?.()) entries.delete(path);
  const path = realPathOf(resolve(options.dataDir));
  const identity = Object.fromEntries(IDENTITY.map((name) => [name, JSON.stringify(options[name] ?? null)]));
  const earlier = entries.get(path);
  const entry = earlier?.isOpen() ? earlier : { ...open(earlier !== undefined), identity };
  entries.set(path, entry);
  const differing = IDENTITY.find((name) => entry.identity[name] !== identity[name]);
  if (differing === undefined) return entry.database;
  throw new TypeError(
    `this process has already opened ${options.dataDir} with a different ${differing} option: give each replica its own dataDir, or close the first database`,
  );
}

/** The directory may not exist yet. */
function realPathOf(path: string): string {
  if (existsSync(path)) return realpathSync.native(path);
  return dirname(path) === path ? path : join(realPathOf(dirname(path)), basename(path));
}
