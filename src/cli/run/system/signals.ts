// The signals that a supervisor passes on to its command (M14).
import { readFileSync } from "node:fs";
import { constants } from "node:os";
import type { Given } from "../../daemon/settings.js";
import { UsageError } from "../../failures.js";

export const PASSED_SIGNALS = ["SIGHUP", "SIGUSR1", "SIGUSR2", "SIGQUIT"] as const;
const KILLED_BY_SIGNAL = 128;
/** They only suspend or resume a process. */
const NOT_ENDING: readonly string[] = ["SIGSTOP", "SIGCONT"];
/** A shell that exits sends SIGHUP to its jobs, and they lose their terminal a moment later. */
const HANGUP_MS = 250;
const TERMINAL_CHECK_MS = 1000;

/** As a shell reports it. */
export function statusOfSignal(name: NodeJS.Signals): number {
  return KILLED_BY_SIGNAL + constants.signals[name];
}

/** It takes the spellings of `kill`. Throws `UsageError`. */
export function stopSignalIn({ text, source }: Given): NodeJS.Signals {
  const word = text.trim().toUpperCase();
  const [name] =
    Object.entries(constants.signals).find(([each, number]) =>
      [each, each.slice("SIG".length), String(number)].includes(word),
    ) ?? [];
  if (name === undefined || NOT_ENDING.includes(name))
    throw new UsageError(
      `${source} is "${text}"; use a signal that ends the command, such as SIGINT or SIGQUIT`,
    );
  return name as NodeJS.Signals;
}

/** From now on, none of these signals ends this process, or opens a debugger. */
export function passSignalsOn(pass: (name: NodeJS.Signals) => void): void {
  for (const name of PASSED_SIGNALS) {
    const onSignal = (): void => pass(name);
    process.on(name, name === "SIGHUP" && hasTerminal() ? unlessHangup(onSignal) : onSignal);
  }
}

/** Node.js undoes the effect of `nohup`, so a hangup is known by the loss of the terminal that comes with it. */
function unlessHangup(onSignal: () => void): () => void {
  let seenAt = performance.now();
  const timer = setInterval(() => {
    if (hasTerminal()) seenAt = performance.now();
    else clearInterval(timer);
  }, TERMINAL_CHECK_MS).unref();
  return () => {
    const hadTerminal = performance.now() < seenAt + 2 * TERMINAL_CHECK_MS;
    setTimeout(() => (hadTerminal && !hasTerminal() ? undefined : onSignal()), HANGUP_MS).unref();
  };
}

function hasTerminal(): boolean {
  const stat = readFileSync("/proc/self/stat", "latin1");
  const [_state, _parent, _group, _session, terminal] = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  return terminal !== "0";
}
