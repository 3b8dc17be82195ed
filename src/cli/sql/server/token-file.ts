// Reads the clients' token file again while the server runs. It polls, because Kubernetes swaps a link to the file's
// folder, of which a watch on the file hears nothing.
import { readFile } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { messageOf } from "../../../base/thrown.js";
import type { PortToken } from "../../../sql/api/listen-options.js";

const POLL_MS = 500;

export interface TokenFile {
  readonly path: string;
  readonly tokens: readonly PortToken[];
  /** Throws if the text is not valid. */
  parse(text: string): PortToken[];
  onChange(tokens: readonly PortToken[]): Promise<void>;
  setAlarm(alarm: string, isRaised: boolean): void;
}

/**
 * Runs until the process exits. A change counts once two reads agree, so a file that is being written removes no token.
 */
export async function followTokenFile(file: TokenFile): Promise<never> {
  let { tokens } = file;
  let alarm: string | null = null;
  for (let last: unknown; ; await sleep(POLL_MS, undefined, { ref: false })) {
    const found = await readFile(file.path, "utf8").then(file.parse).catch(alarmOf);
    const isSteady = isDeepStrictEqual(found, last);
    last = found;
    if (!isSteady || found === alarm) continue;
    if (alarm !== null) file.setAlarm(alarm, false);
    alarm = typeof found === "string" ? found : null;
    if (typeof found === "string") file.setAlarm(found, true);
    else if (!isDeepStrictEqual(found, tokens)) {
      tokens = found;
      await file.onChange(tokens);
    }
  }
}

function alarmOf(error: unknown): string {
  return `the token file cannot be used, so the earlier tokens stay valid; correct it before the next start: ${messageOf(error)}`;
}
