// Reads `--command-env`, the variables that only the command gets (M12).
import { spawn } from "node:child_process";
import { once } from "node:events";
import { buffer, text } from "node:stream/consumers";
import type { Given } from "../../daemon/settings.js";
import { UsageError } from "../../failures.js";
import { asHelper } from "../system/own-children.js";
import type { User } from "../system/path-owners.js";
import { ANYONE_BUT_ROOT, canRedirect } from "../system/path-owners.js";
import { isInside } from "../system/places.js";
import { BadVariables, type ParsedVariables, parseVariables } from "./variables-file.js";

const MAX_BYTES = 1 << 20;
const READ_TIMEOUT_MS = 10_000;
/** A pipe could be read only once, and the file is read at each start. */
const READ = `if [ -e "$0" ] && [ ! -f "$0" ]; then echo "it must be a regular file" >&2; exit 1; fi
exec head -c ${MAX_BYTES + 1} -- "$0"`;

export interface CommandEnv {
  readonly variables: Readonly<Record<string, string>>;
  /** An unchanged file gives the same texts at each reading. */
  readonly warnings: readonly string[];
}

/** `file` is absolute. Rejects with `UsageError`. */
export async function readCommandEnv(
  { text: file, source }: Given,
  volume: string,
  user: User | null,
): Promise<CommandEnv> {
  const aboutFile = (problem: string): string => `${source}: ${file}: ${problem}`;
  const refusal = (problem: string): UsageError => new UsageError(aboutFile(problem));
  if (isInside(file, volume))
    throw refusal("it is inside the volume, where a standby cannot check it: move it out, to every machine");
  // Otherwise that user could put a link to any file of root there, and would get its content.
  const reader = canRedirect(file, ANYONE_BUT_ROOT) ? user : null;
  const bytes = await readAs(reader, file).catch((cause: Error) => {
    const advice =
      reader === null ? "" : ". It is read as the command's user, because not only root can change its path";
    throw Object.assign(refusal(`it cannot be read (${cause.message})${advice}`), { cause });
  });
  if (bytes.length > MAX_BYTES) throw refusal("it is larger than 1 MiB: give the file with the variables");
  let parsed: ParsedVariables;
  try {
    parsed = parseVariables(bytes);
  } catch (error) {
    throw error instanceof BadVariables ? refusal(error.message) : error;
  }
  const { variables, warnings } = parsed;
  const secret = process.env.SYNOD_PEER_SECRET;
  if (secret && variables.get("SYNOD_PEER_SECRET") === secret)
    throw refusal("it has the secret of this cluster: give the command a file with only its own variables");
  return { variables: Object.fromEntries(variables), warnings: warnings.map(aboutFile) };
}

/** In another process, which can be another user's, and can be killed if it hangs. */
async function readAs(user: User | null, file: string): Promise<Buffer> {
  const child = spawn("/bin/sh", ["-c", READ, file], {
    ...user,
    env: { PATH: process.env.PATH },
    cwd: "/",
    stdio: ["ignore", "pipe", "pipe"],
    detached: true,
    timeout: READ_TIMEOUT_MS,
    killSignal: "SIGKILL",
  });
  asHelper(child);
  const [bytes, complaint, [status]] = await Promise.all([
    buffer(child.stdout),
    text(child.stderr),
    once(child, "exit"),
  ]);
  if (status !== 0) throw new Error(complaint.trim().split(": ").at(-1) || "it does not end");
  return bytes;
}
