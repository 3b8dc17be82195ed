// The server-sent events of a watch on the port, in whichever thread has the sockets. Rule: a replica that may be
// missing commits sends no heartbeat, and soon ends the events, so its client looks for another.
import type { CancelSignal } from "../../base/cancel.js";
import type { Timers } from "../../base/clock.js";
import { sleep } from "../../base/wait.js";
import { CallSignal } from "../../library/for-products/threads.js";
import { CHANGE_EVENT, HEARTBEAT, HEARTBEAT_MS } from "../../sql/hrana/extensions.js";
import type { Interest } from "./calls.js";

/** Commits within this time share an event. */
const MIN_EVENT_GAP_MS = 10;

export interface ChangeSource {
  readonly clock: Timers;
  catchUp(): Promise<void>;
  nextChange(interest: Interest, signal: CancelSignal): Promise<Interest | null>;
}

export function firstInterest(tables: readonly string[] | null): Interest {
  return { named: tables && [...tables], tables: null, schema: 0, seen: 0 };
}

/** The first event comes at once, and stands for all that the client has missed. */
export async function* changeEvents(
  source: ChangeSource,
  tables: readonly string[] | null,
  signal: CancelSignal,
): AsyncGenerator<string, void, void> {
  await source.catchUp();
  for (
    let interest = firstInterest(tables);
    !signal.aborted;
    await sleep(source.clock, MIN_EVENT_GAP_MS, signal)
  ) {
    const wait = new CallSignal();
    void sleep(source.clock, HEARTBEAT_MS, wait).then(() => wait.abort());
    const end = (): void => wait.abort();
    signal.addEventListener("abort", end);
    const next = await source.nextChange(interest, wait).finally(() => {
      signal.removeEventListener("abort", end);
      end();
    });
    if (signal.aborted) return;
    if (next === null) await source.catchUp();
    interest = next ?? interest;
    yield next === null ? HEARTBEAT : CHANGE_EVENT;
  }
}
