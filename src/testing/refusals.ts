// Finds commands that the machine refused every time, for example because of a typing error in them: a simulation of
// them passes, but has tested nothing.
import { typeIn } from "../objects/machine/ids.js";
import type { LeaderRun } from "./leader-runs.js";

/** With fewer, it may be chance that the state never allowed the command. */
const ENOUGH = 100;

interface Refused {
  times: number;
  /** What the command threw. */
  last: unknown;
}

export class Refusals {
  readonly #executed = new Set<string>();
  readonly #refused = new Map<string, Refused>();
  readonly #nameOf: (command: unknown) => string;

  constructor(hasObjects: boolean) {
    this.#nameOf = hasObjects ? nameWithType : nameOf;
  }

  executed(command: unknown): void {
    this.#executed.add(this.#nameOf(command));
  }

  refused(command: unknown, error: unknown): void {
    const name = this.#nameOf(command);
    const times = (this.#refused.get(name)?.times ?? 0) + 1;
    this.#refused.set(name, { times, last: error });
  }

  /** Notes the messages among the runs of a batch, which have no caller to do that. */
  delivered(runs: readonly LeaderRun[]): void {
    for (const { command } of runs) {
      if (command?.kind !== "message" || command.ending === "retried") continue;
      const named = { type: typeIn(command.id), call: command.name };
      if (command.ending === "done") this.executed(named);
      else this.refused(named, command.error);
    }
  }

  /** Throws if there is a command that was never executed. */
  check(): void {
    for (const [name, { times, last }] of this.#refused) {
      if (times < ENOUGH || this.#executed.has(name)) continue;
      const what = name === "" ? "all commands were" : `the command "${name}" was`;
      throw new Error(
        `${what} refused every time (${times} times), so this simulation does not test it. The last error: ${String(last)}`,
        { cause: last },
      );
    }
  }
}

function nameWithType(command: unknown): string {
  const { type, call } = command as { readonly type: string; readonly call: unknown };
  return `${type}.${nameOf(call)}`;
}

/** The name of a command of a `jsonMachine`; commands in other forms count as one. */
function nameOf(command: unknown): string {
  if (typeof command === "string") return command;
  if (typeof command !== "object" || command === null) return "";
  const names = Object.keys(command);
  return names.length === 1 ? names[0]! : "";
}
