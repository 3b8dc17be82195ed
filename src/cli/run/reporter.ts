// Tells the operator what a supervisor does: in the log, with alarms, and in metrics.
import type { Logger } from "pino";
import { Counter, Gauge, type Registry } from "prom-client";
import { durationText } from "../../base/duration-text.js";
import { messageOf } from "../../base/thrown.js";
import type { OwnerEvent } from "../../volume/ownership/ports.js";
import type { Supervisor } from "../../volume/ownership/supervisor.js";
import { FAILURES_PER_TURN, QUICK_MS } from "../../volume/ownership/term.js";
import { counted } from "../format/counted.js";
import { hidesFiles, moveAside } from "./places.js";

/** A warning that each client could cause is logged at most so often. */
const REPEAT_MS = 60_000;
const MAX_RECENT_WARNINGS = 100;

type Subject = "hiddenFiles" | "mount" | "failures" | "listening" | "relay";

export class Reporter {
  readonly #logger: Logger;
  readonly #volume: string;
  readonly #alarms = new Map<Subject, string>();
  readonly #recent = new Set<string>();
  readonly #said = new Set<string>();
  readonly #setAlarm: (alarm: string, isRaised: boolean) => void;

  constructor(logger: Logger, volume: string, setAlarm: (alarm: string, isRaised: boolean) => void) {
    this.#logger = logger;
    this.#volume = volume;
    this.#setAlarm = setAlarm;
  }

  readonly warnRarely = (text: string): void => {
    if (this.#recent.has(text) || this.#recent.size >= MAX_RECENT_WARNINGS) return;
    this.#recent.add(text);
    setTimeout(() => this.#recent.delete(text), REPEAT_MS).unref();
    this.#logger.warn({}, text);
  };

  /** For what stays as it is while this process runs. */
  readonly warnOnce = (text: string): void => {
    if (!this.#said.has(text)) this.#logger.warn({}, text);
    this.#said.add(text);
  };

  hasAlarm(subject: Subject): boolean {
    return this.#alarms.has(subject);
  }

  /** Null clears it. */
  alarm(subject: Subject, text: string | null): void {
    const before = this.#alarms.get(subject) ?? null;
    if (text === before) return;
    if (before !== null) this.#setAlarm(before, false);
    if (text === null) return void this.#alarms.delete(subject);
    this.#alarms.set(subject, text);
    this.#setAlarm(text, true);
  }

  checkHiddenFiles(): void {
    const volume = this.#volume;
    const hides = hidesFiles(volume);
    const text = `${volume} has files on this machine's own disk, which are not replicated, and which the mount hides: while this machine is a standby, move them aside with "${moveAside(volume)}"`;
    if (hides !== null) this.alarm("hiddenFiles", hides ? text : null);
  }

  checkFailures({ term, tenure }: Supervisor): void {
    const isFailing = ((term ?? tenure)?.failures ?? 0) >= FAILURES_PER_TURN;
    const text = `the command keeps ending within ${QUICK_MS / 1000} s of its start: look at its output, on the machines that have run it`;
    this.alarm("failures", isFailing ? text : null);
  }

  readonly onEvent = (event: OwnerEvent): void => {
    if (event.kind === "mountFailed") this.alarm("mount", messageOf(event.cause));
    else this.#logger[isTrouble(event) ? "warn" : "info"]({}, textOf(event));
    if (event.kind === "started") this.alarm("mount", null);
  };
}

function isTrouble(event: OwnerEvent): boolean {
  return event.kind === "gaveUp" || (event.kind === "ended" && event.failures > 0 && event.status !== 0);
}

function textOf(event: Exclude<OwnerEvent, { readonly kind: "mountFailed" }>): string {
  switch (event.kind) {
    case "tookOver": {
      const wait = `, and waits ${durationText(event.waitMs)} until the last command is sure to have ended`;
      return `this replica owns the volume now, in epoch ${event.epoch}${event.waitMs === 0 ? "" : wait}`;
    }
    case "pauses":
      return `the command starts in ${durationText(event.ms)}, because it has failed ${counted(event.failures, "time")} in a row`;
    case "started":
      return "the command has started";
    case "ended":
      return `the command has ended with status ${event.status}`;
    case "released":
      return "all changes are committed, and the volume is released";
    case "gaveUp":
      return `this replica gives up the volume, and kills its command: ${messageOf(event.cause)}`;
  }
}

/** The counters start from 0 with each term. */
export function addVolumeMetrics(registry: Registry, supervisor: Supervisor): void {
  const add = (
    name: string,
    help: string,
    read: (report: ReturnType<Supervisor["report"]>) => number,
  ): void => {
    const metric: Counter | Gauge = new (name.endsWith("_total") ? Counter : Gauge)({
      name: `synod_volume_${name}`,
      help,
      registers: [registry],
      collect() {
        metric.reset();
        metric.inc(read(supervisor.report()));
      },
    });
  };
  add("is_owner", "1 if this replica owns the volume.", ({ state }) => Number(state !== "standby"));
  add("command_running", "1 if the command runs on this machine, and has listened.", ({ state }) =>
    Number(state === "running"),
  );
  add("command_restarts_total", "Restarts of the command under this owner.", ({ restarts }) => restarts);
  add(
    "gate_passes_total",
    "Pieces of the command's output that have passed the gate.",
    ({ gate }) => gate.count,
  );
  add(
    "gate_delay_seconds_total",
    "How long those pieces have waited for commits.",
    ({ gate }) => gate.totalMs / 1000,
  );
}
