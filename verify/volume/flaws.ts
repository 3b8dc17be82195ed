// What can be wrong with one simulated machine, apart from its replica. It lasts through restarts, until it is mended.
import type { MachineProblems } from "../../src/volume/ownership/ports.js";
import { ROOMY_BYTES } from "./stage.js";

export const USUAL_PATH = "/srv/app/data";

/** What goes wrong with every start on a machine, in the order of its phases. No check finds these beforehand. */
export const START_FLAWS = [
  "mountFails",
  "keeperHangs",
  "cannotExecute",
  "endsBeforeReady",
  "neverReady",
  "endsOnceReady",
  "hangsLater",
] as const;

export type StartFlaw = (typeof START_FLAWS)[number];

export class Flaws {
  freeBytes = ROOMY_BYTES;
  /** These two fail the next start, and do no harm to a command that runs. */
  cannotRun = false;
  isPortTaken = false;
  /** Its container engine hangs, so a cleanup fails, and the application lives on. */
  failsCleanup = false;
  /** Until then, a process of an earlier term cannot be killed. */
  stuckUntil = 0;
  hasHadStuckProcess = false;
  /** Its supervisor remembers that for ten minutes. */
  hasHadUnhealthyCommand = false;
  /** What its next supervisor gets as `--volume`. */
  volumePath: string;
  /** That path is a typing error, so the command keeps its files on the local disk. */
  isMistyped = false;
  ofStart: StartFlaw | null = null;
  isBeingRemoved = false;
  /** Its next supervisor gets `--never-own`. That is no flaw, but most trials need three machines that may own. */
  neverOwns = false;

  constructor(volumePath: string) {
    this.volumePath = volumePath;
  }

  get preventsStart(): boolean {
    return this.cannotRun || this.isPortTaken || this.failsCleanup || this.ofStart === "cannotExecute";
  }

  problemsAt(now: number): Omit<MachineProblems, "relay"> {
    return {
      cannotRun: this.cannotRun ? "its user cannot run the command" : null,
      cannotMount: null,
      stuck: now < this.stuckUntil ? "a process cannot be killed" : null,
    };
  }
}
