// Runs a Python script of this folder, and calls its functions one at a time. `calls.py` is the other side.
import { join } from "node:path";
import { ROOT } from "../../support/checkout.js";
import { start } from "../../support/process.js";
import type { Trial } from "../trial.js";
import { pythonEnvironment } from "./environment.js";

/** Rejects with the traceback if the function raises an exception. */
export type Call = (name: string, ...args: unknown[]) => Promise<void>;

export async function startScript(trial: Trial, file: string): Promise<Call> {
  const python = join(await pythonEnvironment(), "bin/python");
  const script = start(python, ["-B", join(ROOT, "test/programs/python", file)], { input: "" });
  trial.atEnd(() => script.stop());
  let calls = 0;
  return async (name, ...args) => {
    calls += 1;
    script.process.stdin!.write(`${JSON.stringify([name, ...args])}\n`);
    await script.line(`call ${calls} returned`);
  };
}
