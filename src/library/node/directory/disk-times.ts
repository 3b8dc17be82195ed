// Measures how long the disk takes to sync the log and to commit the store.
import { doublingBounds, Histogram } from "../../../base/histogram.js";
import { performance } from "../../../runtime/timers.js";
import type { DiskCallback } from "../../wal/disk.js";

/** In seconds, from 1 ms to 8.2 s. */
export function diskTimes(): Histogram {
  return new Histogram(doublingBounds(0.001, 14));
}

/** Measures the syncs of a log. */
export function timingInto(times: Histogram): (done: DiskCallback) => DiskCallback {
  return (done) => {
    const since = performance.now();
    return (error) => {
      times.observe((performance.now() - since) / 1000);
      done(error);
    };
  };
}
