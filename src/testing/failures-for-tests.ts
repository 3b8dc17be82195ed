// For tests of `simulate`: the text of a failure, its film, and the call in it.
import assert from "node:assert/strict";
import { readFileSync, rmSync } from "node:fs";
import { simulate } from "./simulate.js";

/** Removes the file of the film. */
export async function filmedFailureOf(run: Promise<void>): Promise<{ text: string; film: string | null }> {
  const { message: text } = await run.then(
    () => assert.fail("it has passed"),
    (error: Error) => error,
  );
  const path = /--run (.*)$/.exec(text)?.[1];
  if (path === undefined) return { text, film: null };
  const film = readFileSync(path, "utf8");
  rmSync(path);
  return { text, film };
}

export async function failureOf(run: Promise<void>): Promise<string> {
  return (await filmedFailureOf(run)).text;
}

/** The call in the text of a failure, as if it were pasted where these variables are. */
export function pasted(text: string, variables: object): { call: string; run(): Promise<void> } {
  const call = /^await (simulate.*^\}\);)/ms.exec(text)?.[1];
  assert.ok(call !== undefined, text);
  const make = new Function("simulate", ...Object.keys(variables), `return ${call}`);
  return { call, run: () => make(simulate, ...Object.values(variables)) };
}
