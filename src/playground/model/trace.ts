// The end of a run of the simulator (`npm run sim`), as lines of text, and what a picture of it needs: which messages
// are on their way at a line, and what each replica was last seen doing.

/** When it happened, in milliseconds; the replica, or 0 for the simulated world; what happened. */
export type TraceLine = readonly [at: number, replica: number, text: string];

export interface SimTrace {
  readonly seed: number;
  readonly replicas: number;
  /** The invariant that broke; null if none did. */
  readonly violation: string | null;
  readonly lines: readonly TraceLine[];
}

/** A message between two replicas. */
export interface TracedFlight {
  readonly from: number;
  readonly to: number;
  readonly text: string;
  /** The lines at which it was sent and at which it arrived. */
  readonly sent: number;
  readonly arrived: number;
}

/** Messages that arrive within the trace. Where copies arrive, each counts from the latest time it was sent. */
export function flightsOf(lines: readonly TraceLine[]): TracedFlight[] {
  const sentAt = new Map<string, number>();
  const flights: TracedFlight[] = [];
  for (const [number, [, replica, line]] of lines.entries()) {
    const [, direction, peers, text] = /^([<>]) ([\d,]+) (.*)$/s.exec(line) ?? [];
    if (text === undefined) continue;
    for (const peer of peers!.split(",").map(Number)) {
      if (direction === ">") {
        sentAt.set(`${replica}-${peer} ${text}`, number);
        continue;
      }
      const sent = sentAt.get(`${peer}-${replica} ${text}`);
      if (sent !== undefined) flights.push({ from: peer, to: replica, text, sent, arrived: number });
    }
  }
  return flights;
}

export interface TracedReplica {
  readonly life: "up" | "paused" | "down";
  readonly isLeader: boolean;
  /** The ballot that it last led or followed; empty if none was seen. */
  readonly ballot: string;
}

/** What each replica was last seen doing up to line `number`. */
export function replicasAt({ lines, replicas }: SimTrace, number: number): TracedReplica[] {
  const states = Array.from(
    { length: replicas },
    (): TracedReplica => ({ life: "up", isLeader: false, ballot: "" }),
  );
  for (const [, replica, text] of lines.slice(0, number + 1)) {
    const before = states[replica - 1];
    if (before === undefined) continue;
    const [, kind, ballot] = /^> \S+ (heartbeat|accept|heartbeatAck|accepted) b(\S+)/.exec(text) ?? [];
    const isLeader = kind === "heartbeat" || kind === "accept";
    if (ballot !== undefined) states[replica - 1] = { life: "up", isLeader, ballot };
    else if (text === "* is paused") states[replica - 1] = { ...before, life: "paused" };
    else if (text === "* starts" || text === "* goes on") states[replica - 1] = { ...before, life: "up" };
    else if (/^\* |^has stopped/.test(text))
      states[replica - 1] = { life: "down", isLeader: false, ballot: "" };
  }
  return states;
}
