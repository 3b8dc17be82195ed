// What a search gives the runner: a way to run one seed, and what its runs must come across.
import type { Scenarios } from "../scenario.js";

export interface Outcome {
  /** Its message begins with the name of the invariant, if that has one. Null if the run has passed. */
  readonly failure: Error | null;
  readonly reached?: Iterable<string>;
  /** A campaign shows the least, the mean and the most of each. */
  readonly figures?: Readonly<Record<string, number>>;
  /** Why a run that has passed has tested too little to count. */
  readonly shortcoming?: string | undefined;
  /** Printed for a single run. A seed gives the same ones every time. */
  readonly details?: object;
}

export interface ShrinkOrder {
  readonly seed: number;
  /** By default, the one whose turn it is. */
  readonly scenario?: string | undefined;
  readonly seconds: number;
  /** Where a search that has scenario files writes the shrunk one. */
  readonly file: string;
}

export interface Shrunk {
  readonly summary: string;
  /** The options that replay the shrunk run. */
  readonly replay: string;
}

export interface Search {
  readonly situations: readonly string[];
  readonly scenarios?: Scenarios;
  /** A campaign with this many seeds fails unless it has reached every situation. */
  readonly fullCampaign: number;
  /** A rejection counts as a failure. */
  run(seed: number): Promise<Outcome>;
  /** For a search that can do more than leave out faults. */
  shrink?(order: ShrinkOrder): Promise<Shrunk>;
}
