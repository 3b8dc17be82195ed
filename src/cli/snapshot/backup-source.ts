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

/** Calls `use` with a plain local file. `command` has the `identityOption`. */
export function withSource<T>(
  command: Command,
  given: string,
  use: (file: string) => Promise<T>,
): Promise<T> {
  const identity = { path: command.opts<{ identity?: string }>().identity, option: "--identity" };
  return withPlainFile(checkedPlace(given), identity, (file, place) => {
    if (place !== given) console.error(`The newest backup is ${place}`);
    return use(file);
  });
}
