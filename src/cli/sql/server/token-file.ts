// Reads the clients' token file again while the server runs. It polls, because Kubernetes swaps a link to the file's
// folder, of which a watch on the file hears nothing.

import { readFile } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { messageOf } from "../../../base/thrown.js";
import type { PortToken } from "../../../sql/api/listen-options.js";
import { asUtf8 } from "../../../transport/tls/as-utf8.js";
import { isCutOff } from "../../daemon/replica/token.js";

const POLL_MS = 500;

export interface TokenFile {
  readonly path: string;
  /** What the file had at the start. */
  readonly text: string;
  /** Throws if the text is not valid. */
  parse(text: string): PortToken[];
  onChange(tokens: readonly PortToken[]): Promise<void>;
  setAlarm(alarm: string, isRaised: boolean): void;
}

interface Content {
  readonly text: string;
  readonly tokens: readonly PortToken[];
}

/**
 * Runs until the process exits. A change counts once two reads agree, so a file that is being written removes no token.
 */
export async function followTokenFile(file: TokenFile): Promise<never> {
  let inUse: Content = { text: file.text, tokens: file.parse(file.text) };
  let alarm: string | null = null;
  for (let last: unknown; ; await sleep(POLL_MS, undefined, { ref: false })) {
    const found = await readAfter(inUse, file).catch(alarmOf);
    const isSteady = isDeepStrictEqual(found, last);
    last = found;
    if (!isSteady || found === alarm) continue;
    if (alarm !== null) file.setAlarm(alarm, false);
    alarm = typeof found === "string" ? found : null;
    if (typeof found === "string") file.setAlarm(found, true);
    else {
      if (!isDeepStrictEqual(found.tokens, inUse.tokens)) await file.onChange(found.tokens);
      inUse = found;
    }
  }
}

async function readAfter(inUse: Content, { path, parse }: TokenFile): Promise<Content> {
  const text = asUtf8(await readFile(path)).toString();
  if (text === inUse.text) return inUse;
  if (isCutOff(text, inUse.text))
    throw new Error(
      `${path} ends in the middle of a line that it had before, so it seems to be cut off: write all of it again, or end it with a newline if it is complete`,
    );
  return { text, tokens: parse(text) };
}

function alarmOf(error: unknown): string {
  return `the token file cannot be used, so the earlier tokens stay valid; correct it before the next start: ${messageOf(error)}`;
}
