// Compares what the machines of all replicas did with each command: the first difference is an error that names it.
import { PROTOCOL_VERSION } from "../base/protocol-versions.js";
import type { Elsewhere } from "../library/machine/another-time.js";
import { MachineMismatch } from "../library/machine/machine.js";
import { resultText } from "../library/machine/result-text.js";
import { decodeOperation } from "../objects/machine/formats/log.js";
import { literalOf } from "./literal.js";
import { objectsIn } from "./object-program.js";
import type { SomeMachine } from "./some-machine.js";

/** A command that a replica has executed. */
export interface Execution {
  readonly replica: number;
  readonly slot: number;
  readonly machine: SomeMachine;
  readonly payload: Uint8Array;
  readonly result?: unknown;
  readonly thrown?: unknown;
  /** The result or the error as text. */
  readonly outcome: string;
  /** Of the state after it; null: not known. */
  readonly digest: number | null;
  /** Whether this replica had got its state from a snapshot before. */
  readonly isRestored: boolean;
}

export interface ExecutionsOptions {
  /** Called whenever a replica has executed a command: the one at position `at` of its slot, from 0. */
  onOutcome?(execution: Execution, at: number): void;
  /** Called once for each command, when the first replica has executed it. */
  onExecuted(execution: Execution): void;
  /** Called instead of throwing, because an error thrown by the machine would count as a refusal of the command. */
  onDifference(error: Error): void;
}

/** What a machine must have done wrong if two replicas differ. */
function ruleFor(machine: SomeMachine): string {
  if (objectsIn(machine) !== null)
    return "copies of objects apply the same outcomes, so this is a bug in Synod";
  return "commands" in machine
    ? "a command may use only the state, its argument, and the `now` and `random` in its third parameter, not Date, Math.random, the time zone, the locale or other variables"
    : "apply may use only the state and the command, not the clock, random numbers, the time zone, the locale or other variables";
}

export class Executions {
  readonly #options: ExecutionsOptions;
  /** What happened where a command was executed first. */
  readonly #firsts = new Map<number, Execution[]>();
  /** How many commands get no digest, because the last one took as many steps. */
  #toSkip = 0;

  constructor(options: ExecutionsOptions) {
    this.#options = options;
  }

  /** From now on, compares what `machine` does. `elsewhere` runs its `apply`; `onUse` is called when it was used. */
  watch(machine: SomeMachine, replica: number, elsewhere: Elsewhere, onUse: () => void): void {
    const { apply, decode, query, restore } = machine;
    let payload: Uint8Array = new Uint8Array(0);
    let slot = 0;
    let at = 0;
    let isRestored = false;
    const note = (outcome: string, ending: Pick<Execution, "result" | "thrown">) => {
      onUse();
      this.#note({ replica, slot, machine, payload, ...ending, outcome, digest: null, isRestored }, at);
    };
    const watched: Partial<SomeMachine> = {
      decode: (bytes) => {
        payload = bytes;
        return decode.call(machine, bytes);
      },
      apply: (command, inSlot) => {
        at = inSlot === slot ? at + 1 : 0;
        slot = inSlot;
        let result: unknown;
        try {
          result = elsewhere(() => apply.call(machine, command, inSlot));
        } catch (thrown) {
          note(`the error ${String(thrown)}`, { thrown });
          throw thrown;
        }
        note(textOf(result), { result });
        return result;
      },
      // States are compared after every command, so each is executed at once.
      applyInSteps: undefined as never,
      query: (...args) => {
        onUse();
        return query.apply(machine, args);
      },
      restore: (chunks, meta) => {
        isRestored = true;
        return restore.call(machine, chunks, meta);
      },
    };
    for (const [name, value] of Object.entries(watched)) {
      Object.defineProperty(machine, name, { value, configurable: true, writable: true, enumerable: true });
    }
  }

  #note(execution: Execution, at: number): void {
    this.#options.onOutcome?.(execution, at);
    let inSlot = this.#firsts.get(execution.slot);
    if (inSlot === undefined) {
      inSlot = [];
      this.#firsts.set(execution.slot, inSlot);
    }
    const first = inSlot[at];
    try {
      if (first === undefined) {
        const noted = { ...execution, digest: this.#digestOnce(execution.machine) };
        inSlot[at] = noted;
        this.#options.onExecuted(noted);
        return;
      }
      const digest = first.digest === null ? null : digestOf(execution.machine).digest;
      if (first.outcome === execution.outcome && first.digest === digest) return;
      this.#options.onDifference(differenceOf(first, { ...execution, digest }));
    } catch (error) {
      // Such as a state that cannot be saved.
      this.#options.onDifference(error as Error);
    }
  }

  /** The digest of a large state takes long, so only some commands get one. */
  #digestOnce(machine: SomeMachine): number | null {
    if (this.#toSkip > 0) {
      this.#toSkip -= 1;
      return null;
    }
    const { digest, steps } = digestOf(machine);
    // Even the smallest state takes two.
    this.#toSkip = Math.max(0, steps - 2);
    return digest;
  }
}

/** The digest of the state, or null if the machine has none. */
export function digestOf(machine: SomeMachine): { readonly digest: number | null; readonly steps: number } {
  const iterator = machine.digestInSteps?.(PROTOCOL_VERSION);
  if (iterator === undefined) return { digest: machine.digest?.(PROTOCOL_VERSION) ?? null, steps: 1 };
  for (let steps = 1; ; steps += 1) {
    const step = iterator.next();
    if (step.done === true) return { digest: step.value, steps };
  }
}

/** The command as it was proposed, as text. */
export function commandOf({ machine, payload }: Pick<Execution, "machine" | "payload">): string {
  try {
    const command = machine.proposed === undefined ? machine.decode(payload) : machine.proposed(payload);
    if (command === null) return "a command of the library itself";
    const kind = objectsIn(machine) && decodeOperation(command as object)?.kind;
    if (kind === "batch") return "a batch of outcomes";
    return kind === "define" || kind === "adopt" ? "putting the program in force" : literalOf(command);
  } catch {
    return `the bytes ${payload.join(" ")}`;
  }
}

function differenceOf(one: Execution, other: Execution): Error {
  const lacking = [one, other].find(({ thrown }) => thrown instanceof MachineMismatch);
  if (lacking !== undefined && objectsIn(one.machine) !== null) return lacking.thrown as Error;
  const command = commandOf(one);
  const rule =
    one.machine.control?.version === other.machine.control?.version
      ? ruleFor(one.machine)
      : "their programs have different versions, and a command must do what it did until `version` in its third parameter is the new one";
  const isReplay = one.replica === other.replica;
  if (one.outcome !== other.outcome) {
    const where = isReplay
      ? "when it executed the command again after a restart"
      : `on replica ${other.replica}`;
    const results = `${one.outcome} on replica ${one.replica}, but ${other.outcome} ${where}`;
    return new Error(`the command ${command} had the result ${results}: ${rule}`);
  }
  const who = isReplay
    ? `replica ${one.replica} has another state than before its restart`
    : `replicas ${one.replica} and ${other.replica} have different states`;
  const why =
    other.isRestored && objectsIn(other.machine) === null
      ? `replica ${other.replica} has restored a snapshot, which must contain the whole state; and ${rule}`
      : rule;
  return new Error(`after the command ${command}, ${who}: ${why}`);
}

export function textOf(result: unknown): string {
  return typeof result !== "object" || result === null ? String(result) : resultText(result);
}
