// What copying rows and copying keys are both told.
import type { Stage } from "../format/stage-line.js";

export interface CopyOptions {
  readonly apply?: boolean | undefined;
  readonly overwrite?: boolean | undefined;
  /** How many of each group the report names. */
  readonly list: number;
  onProgress(stage: Stage): void;
}
