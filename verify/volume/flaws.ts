// What can be wrong with one simulated machine, apart from its replica. It lasts through restarts, until it is mended.
import type { MachineProblems } from "../../src/volume/ownership/ports.js";
import { ROOMY_BYTES } from "./stage.js";

export const USUAL_PATH = "/srv/app/data";

export class Flaws {
  freeBytes = ROOMY_BYTES;
  cannotRun = false;
  /** Until then, a process of an earlier term cannot be killed. */
  stuckUntil = 0;
  hasHadStuckProcess = false;
  /** What its next supervisor gets as `--volume`. */
  volumePath: string;
  /** That path is a typing error, so the command keeps its files on the local disk. */
  isMistyped = false;
  /** Every command on it hangs some time after its start. */
  isSick = false;
  isBeingRemoved = false;

  constructor(volumePath: string) {
    this.volumePath = volumePath;
  }

  problemsAt(now: number): MachineProblems {
    return {
      cannotRun: this.cannotRun ? "its user cannot run the command" : null,
      cannotMount: null,
      stuck: now < this.stuckUntil ? "a process cannot be killed" : null,
      relay: null,
    };
  }
}
