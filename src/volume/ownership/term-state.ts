// The life of a term, as a pure state machine: a state and an event give the next state, and what to do.
//
//   claiming → waiting → preparing → mounting → pausing → launching → starting → running → ending → killing
//                                                stopped ↗                                             ↓
//                                over ← releasing ←──────────────── or back to pausing ←──────── recording
//
// Every phase can end in `over` by giving up (M5). Only `stopped`, `starting` and `running` can last for ever (M21).
import { assert } from "../../base/assert.js";
import type { CommandEnd } from "../../library/for-products/admin.js";
import { ANYONE } from "../store/tenure.js";
import type { OwnerEvent, RunEnd, Settings } from "./ports.js";

/** A command has failed if it ends before it has been ready for so long. */
export const QUICK_MS = 10_000;
/** A failed health check is forgotten only after this time, or a sick machine would keep the command for ever (M20). */
export const RECOVERY_MS = 600_000;
export const FAILURES_PER_TURN = 3;
/** Beside the health timeout, a restart after ill health may take so many times as long as the last start (M20). */
export const RESTART_FACTOR = 3;
/** A process that is still there so long after its kill is left behind (M21). */
export const KILL_TIMEOUT_MS = 10_000;
/** For the steps that normally take a moment. It is longer than an owner repeats a commit that fails. */
export const STEP_TIMEOUT_MS = 60_000;
const FIRST_PAUSE_MS = 100;
export const MAX_PAUSE_MS = 30_000;
const KILLED = 137;

export type Phase =
  /** It commits the new epoch (M4). The lease limits that. */
  | "claiming"
  /** An earlier command may still run, so it must neither mount nor release (M6). */
  | "waiting"
  /** It deletes leftovers, and reads what the volume has recorded. */
  | "preparing"
  | "mounting"
  /** After a failure of the command (M8). */
  | "pausing"
  /** By an operator (M22). */
  | "stopped"
  /** The keeper is asked to start the command. */
  | "launching"
  /** The command runs, and has not yet listened, or passed its health check. */
  | "starting"
  | "running"
  /** It has got its stop signal. */
  | "ending"
  /** Its processes have been killed, and are not all gone. */
  | "killing"
  /** The command's last changes and its failures are committed. */
  | "recording"
  | "releasing"
  | "over";

/** Why a term ends a command that it has not been asked to end. */
export type Fault = "slowStart" | "unhealthy" | "besideVolume" | "moved";

interface Ending {
  /** `asked` is by an operator, or for a handover. */
  readonly by: Fault | "asked" | "itself";
  readonly at: number;
  /** Why the last probe has failed, if that is the reason. */
  readonly problem: string | null;
}

/** All that a term knows of the end of a run. */
export type HowEnded = Omit<CommandEnd, "at" | "member">;

interface Run {
  readonly since: number;
  readonly pid: number | null;
  readonly readyAt: number | null;
  /** Null until it begins to end. */
  readonly end: Ending | null;
  /** That of its first process. */
  readonly status: number | null;
}

export interface TermState {
  readonly phase: Phase;
  /** Null unless the term is to end. */
  readonly successor: number | null;
  /** An operator who has chosen this machine does not wait out the pause for earlier failures. */
  readonly isChosen: boolean;
  readonly isStopWanted: boolean;
  /** From `launching` to `killing`. */
  readonly run: Run | null;
  readonly hasRunCommand: boolean;
  /** That of the last command, if a supervisor without peers is to exit with it. */
  readonly status: number | null;
  readonly restarts: number;
  /** How often in a row the command has failed, under any owner. */
  readonly failures: number;
  /** Whether the command has been stopped for ill health on this machine, without ten healthy minutes since. */
  readonly isSick: boolean;
  /** Whether a start must be about as quick as the last one. On a machine that stays sick, it would never finish. */
  readonly isRestartLimited: boolean;
  /** How long the last start has taken that ended with a ready command. */
  readonly lastStartMs: number;
  /** Whether something of a command has outlived its kill or its cleanup. The term then ends. */
  readonly isLeftBehind: boolean;
  readonly isReleased: boolean;
}

export type TermEvent =
  | { readonly kind: "claimed"; readonly waitMs: number }
  | { readonly kind: "prepared" | "stopWanted"; readonly isStopWanted: boolean }
  | { readonly kind: "started"; readonly pid: number }
  /** The first process of the command has exited. */
  | { readonly kind: "exited"; readonly status: number }
  /** All of them are gone. */
  | ({ readonly kind: "ended" } & RunEnd)
  | { readonly kind: "fault"; readonly fault: Fault; readonly problem?: string }
  | { readonly kind: "leave"; readonly successor: number }
  | { readonly kind: "mounted" | "mountFailed" | "ready" | "recorded" | "released" | "gaveUp" }
  /** Of the timer that was set last. */
  | { readonly kind: "timeout" };

export type TermAction =
  /** It replaces the earlier timer. Null only cancels that. */
  | { readonly kind: "setTimer"; readonly ms: number | null }
  | { readonly kind: "prepare" | "mount" | "start" | "terminate" | "kill" | "forgetFailures" | "finish" }
  /** Commits all changes, how the run has ended, and then the failures, unless they are null. */
  | { readonly kind: "record"; readonly how: HowEnded; readonly failures: number | null }
  | { readonly kind: "release"; readonly successor: number }
  | { readonly kind: "giveUp"; readonly phase: Phase }
  | { readonly kind: "report"; readonly event: OwnerEvent };

export interface Transition {
  readonly state: TermState;
  readonly actions: readonly TermAction[];
}

export interface Moment {
  readonly now: number;
  readonly settings: Pick<Settings, "isLone" | "shutdownTimeoutMs" | "cleanupTimeoutMs">;
}

/** What a term passes on to the next one on its machine, to which the volume may return while that is still sick. */
export type Sickness = Pick<TermState, "isSick" | "isRestartLimited" | "lastStartMs">;

export const NOT_SICK: Sickness = { isSick: false, isRestartLimited: false, lastStartMs: 0 };

export function firstState(failures: number, isChosen: boolean, sickness = NOT_SICK): TermState {
  return {
    phase: "claiming",
    successor: null,
    isChosen,
    isStopWanted: false,
    run: null,
    hasRunCommand: false,
    status: null,
    restarts: 0,
    failures,
    ...sickness,
    isLeftBehind: false,
    isReleased: false,
  };
}

/** Any other start may be a long migration or recovery, which a limit of our own would interrupt again and again. */
export function startLimitOf(
  { isRestartLimited, lastStartMs }: TermState,
  { healthTimeoutMs, startTimeoutMs }: Pick<Settings, "healthTimeoutMs" | "startTimeoutMs">,
): number {
  const afterIllHealth = isRestartLimited ? healthTimeoutMs! + RESTART_FACTOR * lastStartMs : null;
  return Math.min(afterIllHealth ?? Number.POSITIVE_INFINITY, startTimeoutMs ?? Number.POSITIVE_INFINITY);
}

export function next(state: TermState, event: TermEvent, moment: Moment): Transition {
  const { phase, run } = state;
  if (phase === "over") return stay(state);
  const expect = (wanted: Phase): void =>
    assert(phase === wanted, `${event.kind} comes in ${wanted}, not in ${phase}`);
  switch (event.kind) {
    case "gaveUp":
      return finish(state);
    case "timeout":
      return afterTimeout(state, moment);
    case "leave":
      return phase === "releasing"
        ? stay(state)
        : afterWish({ ...state, successor: event.successor }, moment);
    case "stopWanted": {
      // An operator who starts the command may have deployed a release that needs longer.
      const isRestartLimited = state.isRestartLimited && event.isStopWanted;
      return afterWish({ ...state, isStopWanted: event.isStopWanted, isRestartLimited }, moment);
    }
    case "claimed":
      expect("claiming");
      return event.waitMs === 0 ? prepare(state) : afterClaimWithWait(state, event.waitMs);
    case "prepared":
      expect("preparing");
      if (state.successor !== null) return release(state);
      return enter({ ...state, isStopWanted: event.isStopWanted }, "mounting", STEP_TIMEOUT_MS, {
        kind: "mount",
      });
    case "mounted":
      expect("mounting");
      return betweenRuns(state, state.isChosen ? 0 : pauseAfter(state.failures), moment);
    case "mountFailed":
      expect("mounting");
      return release(state);
    case "recorded":
      expect("recording");
      return betweenRuns(state, pauseAfter(state.failures), moment);
    case "released":
      expect("releasing");
      return finish({ ...state, isReleased: true });
    default:
      // A command that was left behind may still end.
      if (run === null) return stay(state);
      return afterCommandEvent(state, run, event, moment);
  }
}

function afterCommandEvent(state: TermState, run: Run, event: TermEvent, moment: Moment): Transition {
  const { phase } = state;
  const { now } = moment;
  const end = run.end ?? { by: "itself", at: now, problem: null };
  switch (event.kind) {
    case "started": {
      assert(run.pid === null, "a command starts once");
      const started = { ...state, run: { ...run, pid: event.pid } };
      const report: TermAction = { kind: "report", event: { kind: "started" } };
      if (phase !== "launching") return { state: started, actions: [report] };
      return enter(started, "starting", null, report);
    }
    case "ready": {
      if (phase !== "starting") return stay(state);
      const ready = { ...state, run: { ...run, readyAt: now }, lastStartMs: now - run.since };
      return enter(ready, "running", state.isSick ? RECOVERY_MS : QUICK_MS);
    }
    case "fault":
      return run.end === null ? terminate(state, event.fault, moment, event.problem) : stay(state);
    case "exited": {
      const exited = { ...state, run: { ...run, end, status: event.status } };
      // Unless the command was asked to end, the keeper kills the rest at once.
      return run.end === null ? enter(exited, "killing", killTimeoutOf(moment)) : stay(exited);
    }
    case "ended":
      return afterRun(state, end, event, moment);
    default:
      assert(false, `${event.kind} is no event of a command`);
  }
}

function afterTimeout(state: TermState, moment: Moment): Transition {
  const { phase, run } = state;
  switch (phase) {
    case "waiting":
      return prepare(state);
    case "pausing":
      return launch(state, moment);
    case "running": {
      if (state.failures === 0 && !state.isSick) return stay(state);
      const recovered = { ...state, failures: 0, isSick: false, isRestartLimited: false };
      return { state: recovered, actions: [{ kind: "forgetFailures" }] };
    }
    case "ending":
      return enter(state, "killing", killTimeoutOf(moment), { kind: "kill" });
    case "launching":
    case "killing": {
      const end = run!.end ?? { by: "itself", at: moment.now, problem: null };
      return afterRun(
        state,
        end,
        { status: run!.status ?? KILLED, problem: null, isLeftBehind: true },
        moment,
      );
    }
    default:
      return { state, actions: [{ kind: "giveUp", phase }] };
  }
}

/** The term is to end, or an operator has stopped or started the command. Phases that are not listed look later. */
function afterWish(state: TermState, moment: Moment): Transition {
  const { phase, run, successor, isStopWanted } = state;
  if (phase === "waiting" && successor !== null) return finish(state);
  const isToEnd = successor !== null || isStopWanted;
  if (phase === "stopped" || (phase === "pausing" && isToEnd)) return betweenRuns(state, 0, moment);
  return run?.end === null && isToEnd ? terminate(state, "asked", moment) : stay(state);
}

function afterClaimWithWait(state: TermState, waitMs: number): Transition {
  return state.successor === null ? enter(state, "waiting", waitMs) : finish(state);
}

function afterRun(state: TermState, end: Ending, result: RunEnd, { settings }: Moment): Transition {
  const { by } = end;
  const { status, isLeftBehind } = result;
  const isFault = by !== "asked" && by !== "itself";
  const hasFailed = isFailure(state.run!, end);
  const failures = state.failures + Number(hasFailed);
  const cause = causeOf(state, end);
  const isLast =
    (settings.isLone && cause !== "operator") ||
    // The guard needs a new mount, and so does a path that has moved.
    by === "besideVolume" ||
    by === "moved" ||
    // The release aborts the mount, so no write of what is left behind can arrive later.
    isLeftBehind ||
    (hasFailed && failures % FAILURES_PER_TURN === 0);
  const ended: TermState = {
    ...state,
    run: null,
    status: cause === "operator" ? null : status || Number(isFault),
    successor: state.successor ?? (isLast ? ANYONE : null),
    restarts: state.restarts + Number(by !== "asked"),
    failures,
    isSick: state.isSick || by === "unhealthy",
    isRestartLimited: state.isRestartLimited || by === "unhealthy",
    isLeftBehind,
  };
  const how = { cause, status, problem: result.problem ?? end.problem, isLeftBehind };
  const events: OwnerEvent[] = [{ kind: "ended", status, hasFailed }];
  if (isLeftBehind) events.push({ kind: "leftBehind" });
  return enter(
    ended,
    "recording",
    STEP_TIMEOUT_MS,
    ...events.map((event): TermAction => ({ kind: "report", event })),
    { kind: "record", how, failures: hasFailed && !settings.isLone ? failures : null },
  );
}

/** A start that does not succeed has failed, however long it has taken (M8). */
function isFailure({ readyAt }: Run, { by, at }: Ending): boolean {
  if (by === "itself") return readyAt === null || at < readyAt + QUICK_MS;
  return by !== "asked" && by !== "moved";
}

function causeOf({ run, successor }: TermState, { by }: Ending): HowEnded["cause"] {
  if (by === "asked") return successor === null ? "operator" : "handover";
  if (by !== "itself") return by;
  if (run!.pid === null) return "notStarted";
  return run!.readyAt === null ? "beforeReady" : "itself";
}

/** The volume is mounted, and no command runs. */
function betweenRuns(state: TermState, pauseMs: number, moment: Moment): Transition {
  assert(state.run === null, "one command runs at a time (M6)");
  if (state.successor !== null) return release(state);
  if (state.isStopWanted) return enter(state, "stopped", null);
  if (pauseMs === 0) return launch(state, moment);
  const event: OwnerEvent = { kind: "pauses", ms: pauseMs, failures: state.failures };
  return enter(state, "pausing", pauseMs, { kind: "report", event });
}

function prepare(state: TermState): Transition {
  return enter(state, "preparing", STEP_TIMEOUT_MS, { kind: "prepare" });
}

function launch(state: TermState, { now }: Moment): Transition {
  const run: Run = { since: now, pid: null, readyAt: null, end: null, status: null };
  return enter({ ...state, run, hasRunCommand: true }, "launching", STEP_TIMEOUT_MS, { kind: "start" });
}

function terminate(
  state: TermState,
  by: Fault | "asked",
  { now, settings }: Moment,
  problem: string | null = null,
): Transition {
  const run = { ...state.run!, end: { by, at: now, problem } };
  return enter({ ...state, run }, "ending", settings.shutdownTimeoutMs, { kind: "terminate" });
}

function release(state: TermState): Transition {
  assert(state.phase !== "claiming" && state.phase !== "waiting", "no release before the wait is over (M6)");
  assert(state.run === null, "no release while a command runs (M6)");
  const successor = state.successor ?? ANYONE;
  return enter({ ...state, successor }, "releasing", STEP_TIMEOUT_MS, { kind: "release", successor });
}

function finish(state: TermState): Transition {
  return enter({ ...state, run: null }, "over", null, { kind: "finish" });
}

function enter(state: TermState, phase: Phase, timerMs: number | null, ...actions: TermAction[]): Transition {
  return { state: { ...state, phase }, actions: [{ kind: "setTimer", ms: timerMs }, ...actions] };
}

function stay(state: TermState): Transition {
  return { state, actions: [] };
}

function killTimeoutOf({ settings }: Moment): number {
  return KILL_TIMEOUT_MS + settings.cleanupTimeoutMs;
}

function pauseAfter(failures: number): number {
  return failures === 0 ? 0 : Math.min(MAX_PAUSE_MS, FIRST_PAUSE_MS * 2 ** failures);
}
