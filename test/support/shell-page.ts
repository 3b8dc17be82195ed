// Runs the commands of a document in one shell. A comment after a command is a part of what it prints.
import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import { type StartOptions, start } from "./process.js";

const COMMENT = / +# (.*)$/gm;
const STOP_JOBS = "trap 'kill -9 $(jobs -p) 2> /dev/null || true' EXIT";

/** Resolves with the output. Rejects if a command fails, unless its comment begins with `Error:`; then it must. */
export async function followPage(t: TestContext, page: string, options: StartOptions): Promise<string> {
  const commands = page.replace(COMMENT, (_, text: string) =>
    text.startsWith("Error:") ? " && exit 1" : "",
  );
  const shell = start("bash", ["-ec", `exec 2>&1; ${STOP_JOBS}\n${commands}`], options);
  t.after(async () => {
    if (shell.isRunning) t.diagnostic(`it got no further than this:\n${shell.output}`);
    await shell.stop("SIGTERM");
  });
  let rest = await shell.succeeded();
  for (const [, text] of page.matchAll(COMMENT)) {
    assert.ok(rest.includes(text!), `"${text}" is missing, or too early, in:\n${shell.output}`);
    rest = rest.slice(rest.indexOf(text!) + text!.length);
  }
  return shell.output;
}
