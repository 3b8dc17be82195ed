// A takeover needs the word of a majority (M7), and a replica that copies the volume through a thin link may not be
// ready for hours. So until its supervisor begins, it watches the owner, and answers for that alone.
import type { CancelSignal } from "../../base/cancel.js";
import type { Clock } from "../../base/clock.js";
import { sleep } from "../../base/wait.js";
import { ASK_MS, OwnerWatch, type WatchPorts } from "./owner-watch.js";
import { type PeerDatabase, Peers } from "./peers.js";

export interface EarlyPorts extends Pick<WatchPorts, "settings"> {
  readonly clock: Clock;
  readonly database: PeerDatabase;
}

/** Abort the signal when the supervisor begins. Rejects if the watch cannot go on. */
export async function watchUntilReady(ports: EarlyPorts, signal: CancelSignal): Promise<void> {
  const { clock, database, settings } = ports;
  // Without a link, the owner's silence means nothing, and a new replica has no id.
  while (!signal.aborted && database.status().connected.length === 0) await sleep(clock, ASK_MS, signal);
  if (signal.aborted) return;
  const peers = new Peers(database);
  peers.reportFitness(false);
  await new Promise<void>((resolve, reject) => {
    const watch = new OwnerWatch({ clock, peers, settings }, () => false, reject);
    peers.answerWith(({ kind }) => (kind === "watch" ? watch.answer() : null));
    signal.addEventListener("abort", () => {
      watch.stop();
      resolve();
    });
  });
}
