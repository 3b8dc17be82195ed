// Lays out the trace of a run: one line per event, in a column for each replica.
import { trace } from "../../search/current-run.js";
import type { TraceSink } from "../world/world.js";

const COLUMN = 26;

/** Replica 0 stands for the simulated world. Replicas that join later have columns to the right of the others. */
export function tellLines(replicas: number): TraceSink {
  return (at, id, text) => {
    const shown = Array.from(text, (character) => (character < " " ? "." : character)).join("");
    const time = (at / 1000).toFixed(6).padStart(10);
    if (id === 0) {
      trace?.(`${time} ${"-".repeat(8)} ${shown}`);
      return;
    }
    const before = "|".padEnd(COLUMN).repeat(id - 1);
    const after = "|".padEnd(COLUMN).repeat(Math.max(0, replicas - id));
    const isShort = shown.length < COLUMN;
    trace?.(`${time} ${before}${isShort ? shown.padEnd(COLUMN) + after.trimEnd() : shown}`);
  };
}
