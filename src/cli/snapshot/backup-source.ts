// The backup that a command reads: a file, an object or the newest one under a prefix, each of which may be encrypted.
import { type Command, Option } from "commander";
import { withPlainFile } from "../../library/node/backup/places.js";
import { placeRefusal } from "../../library/node/s3/url.js";
import { UsageError } from "../failures.js";

export const SOURCE_HELP = `
The backup can also be s3://bucket/key, or s3://bucket/prefix/ for the newest one there. The endpoint and the
credentials come from the usual AWS_* variables and files.`;

export function identityOption(): Option {
  return new Option("--identity <file>", "file from age-keygen with the secret key of an encrypted backup");
}

export function checkedPlace(place: string): string {
  const refusal = placeRefusal(place);
  if (refusal !== null) throw new UsageError(refusal);
  return place;
}

const warned = new Set<string>();

/** A command opens its store several times, and the settings are the same each time. */
export function warnOnce(text: string): void {
  if (!warned.has(text)) console.error(`Warning: ${text}`);
  warned.add(text);
}

/** Calls `use` with a plain local file. `command` has the `identityOption`. */
export function withSource<T>(
  command: Command,
  given: string,
  use: (file: string, place: string) => Promise<T>,
): Promise<T> {
  const reading = {
    path: command.optsWithGlobals<{ identity?: string }>().identity,
    option: "--identity",
    warn: warnOnce,
  };
  return withPlainFile(checkedPlace(given), reading, (file, place) => {
    if (place !== given) console.error(`The newest backup is ${place}`);
    return use(file, place);
  });
}
