// Tells the operator what a supervisor does: in the log, with alarms, and in metrics.
import type { Logger } from "pino";
import { Counter, Gauge, type Registry } from "prom-client";
import { durationText } from "../../base/duration-text.js";
import { messageOf } from "../../base/thrown.js";
import { TOUCH_ADVICE } from "../../volume/ownership/judgement.js";
import type { OwnerEvent } from "../../volume/ownership/ports.js";
import type { Supervisor } from "../../volume/ownership/supervisor.js";
import { FAILURES_PER_TURN, QUICK_MS } from "../../volume/ownership/term-state.js";
import { UsageError } from "../failures.js";
import { counted } from "../format/counted.js";
import { hidesFiles, isOfSystem, moveAside, realPlace } from "./system/places.js";

/** A warning that each client could cause is logged at most so often. */
const REPEAT_MS = 60_000;
const MAX_RECENT_WARNINGS = 100;
const NO_CANDIDATES =
  "no other machine may own the volume, so none can take the command over: add one, or restart one without --never-own";

export class Reporter {
  readonly #logger: Logger;
  readonly #volume: string;
  /** By their subjects. */
  readonly #alarms = new Map<string, string>();
  readonly #recent = new Set<string>();
  readonly #said = new Set<string>();
  /** The kinds of the reasons that are alarms now. */
  #reasons: readonly string[] = [];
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

  /** Null clears it. */
  alarm(subject: string, text: string | null): void {
    const before = this.#alarms.get(subject) ?? null;
    if (text === before) return;
    if (before !== null) this.#setAlarm(before, false);
    if (text === null) return void this.#alarms.delete(subject);
    this.#alarms.set(subject, text);
    this.#setAlarm(text, true);
  }

  checkHiddenFiles(): void {
    let volume: string;
    let hides: boolean | null;
    try {
      volume = realPlace(this.#volume);
      hides = hidesFiles(volume);
    } catch (error) {
      // A mount fails for that too, with an alarm of its own.
      if (error instanceof UsageError || isOfSystem(error)) return;
      throw error;
    }
    const text = `${volume} has files on this machine's own disk, which are not replicated, and which the mount hides: while this machine is a standby, move them aside with "${moveAside(volume)}"`;
    if (hides !== null) this.alarm("hiddenFiles", hides ? text : null);
  }

  /** Makes the alarms agree with the supervisor's judgement (M18), and with the state of its command. */
  check({ term, tenure, judgement, lacksCandidates }: Supervisor, hasHealthCheck: boolean): void {
    const reasons = new Map(
      [...judgement.againstOwning, ...judgement.againstServing].map(({ kind, text }) => [kind, text]),
    );
    for (const kind of [...this.#reasons, ...reasons.keys()]) this.alarm(kind, reasons.get(kind) ?? null);
    this.#reasons = [...reasons.keys()];
    this.alarm("candidates", lacksCandidates ? NO_CANDIDATES : null);

    const isFailing = ((term ?? tenure)?.failures ?? 0) >= FAILURES_PER_TURN;
    const how = `before it has been ready for ${QUICK_MS / 1000} s${hasHealthCheck ? ", or failing its health check" : ""}`;
    const text = `the command keeps ending ${how}: look at its output, on the machines that have run it`;
    this.alarm("failures", isFailing ? text : null);

    const problem = term?.slowStart ?? null;
    const slowStart = hasHealthCheck
      ? `the command runs, but has not yet passed its health check (${problem}), so its clients wait: look at its output, or correct --health-check`
      : `the command runs, but ${problem}: make it listen there, or correct --forward`;
    // The words of a check may differ each time.
    this.alarm("slowStart", problem === null ? null : (this.#alarms.get("slowStart") ?? slowStart));
  }

  readonly onEvent = (event: OwnerEvent): void => {
    // An alarm tells of a failed mount.
    if (event.kind === "mountFailed" || event.kind === "touched") return;
    if (event.kind === "untouchedAnswer")
      this.warnOnce(
        `the command answers clients, but has not used ${this.#volume} yet: if it keeps its files elsewhere, they are not replicated`,
      );
    else this.#logger[isTrouble(event) ? "warn" : "info"]({}, textOf(event));
  };
}

function isTrouble(event: OwnerEvent): boolean {
  if (event.kind === "ended") return event.hasFailed;
  return ["gaveUp", "unhealthy", "slowStart", "besideVolume", "moved", "leftBehind", "handsOver"].includes(
    event.kind,
  );
}

function textOf(
  event: Exclude<OwnerEvent, { readonly kind: "mountFailed" | "touched" | "untouchedAnswer" }>,
): string {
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
    case "unhealthy":
      return `the command is being stopped, because its health check keeps failing: ${event.problem}`;
    case "slowStart":
      return (
        `the command is being stopped, because it is not ready after ${durationText(event.limitMs)} (${event.problem}): ` +
        "if it needs longer, raise --start-timeout, or lift the limit after ill health with start-command"
      );
    case "besideVolume":
      return `the command is being stopped, because it answers clients without using the volume, which it has used as ${event.recordedPath}: ${TOUCH_ADVICE}`;
    case "moved":
      return "the command is being stopped, because a link or a folder in the path of the volume has changed";
    case "leftBehind":
      return (
        "a part of the command may still run, since it cannot be killed, --cleanup has failed, or its port is still open: " +
        "its connections are reset, and the volume is unmounted and released without it"
      );
    case "handsOver":
      return `this replica hands the volume to replica ${event.successor}, because ${event.reasons[0]!.text}`;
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
  add("command_running", "1 if the command runs on this machine, and has become ready.", ({ state }) =>
    Number(state === "running"),
  );
  add("command_stopped", "1 on the owner while an operator has stopped the command.", ({ state }) =>
    Number(state === "stopped"),
  );
  add(
    "reasons_against_owning",
    "How many reasons make this machine unfit to own the volume.",
    ({ againstOwning = [] }) => againstOwning.length,
  );
  add(
    "reasons_against_serving",
    "How many reasons keep this machine from serving clients.",
    ({ againstServing = [] }) => againstServing.length,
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
