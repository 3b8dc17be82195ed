// Asks the replica that has served the page, once a second. The token is kept only in memory.
import { batch, signal } from "@preact/signals";
import type { Activity, Overview } from "../library/admin/facts.js";
import { gapAt, type Reading, type Sample, sampleBetween } from "./samples.js";

const POLL_MS = 1000;
const TIMEOUT_MS = 4000;
export const HISTORY_MS = 120_000;

export const connection = signal<"needsToken" | "wrongToken" | "connecting" | "live" | "lost">("needsToken");
/** The last answer. It stays while the connection is lost. */
export const reading = signal<Reading | null>(null);
/** It is null unless this is a database, and the token is the admin's. */
export const activity = signal<Activity | null>(null);
export const samples = signal<readonly Sample[]>([]);

class Refused extends Error {}

/** Resolves once the token is refused. */
export async function poll(token: string): Promise<void> {
  connection.value = "connecting";
  for (;;) {
    try {
      await refresh(token);
    } catch (error) {
      connection.value = error instanceof Refused ? "wrongToken" : "lost";
      if (error instanceof Refused) return;
      addSample(gapAt(performance.now()));
    }
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
  }
}

async function refresh(token: string): Promise<void> {
  const at = performance.now();
  const overview = await ask<Overview>("overview", token);
  if (overview === null) throw new Refused();
  const latest = overview.isDatabase ? await ask<Activity>("activity", token) : null;
  batch(() => {
    if (reading.value !== null && connection.value === "live")
      addSample(sampleBetween(reading.value, { at, overview }));
    reading.value = { at, overview };
    activity.value = latest;
    connection.value = "live";
  });
}

/** Resolves with null if this token, or this port, does not give access to the route. */
async function ask<Facts>(path: string, token: string): Promise<Facts | null> {
  // Other characters cannot be sent in a header.
  if (!/^[!-~]*$/.test(token)) return null;
  const response = await fetch(path, {
    headers: { authorization: `Bearer ${token}` },
    signal: AbortSignal.timeout(TIMEOUT_MS),
  });
  if ([401, 403, 404].includes(response.status)) return null;
  if (!response.ok) throw new Error(`${path} has the status ${response.status}`);
  return response.json();
}

function addSample(sample: Sample): void {
  samples.value = [...samples.value.filter(({ at }) => at > sample.at - HISTORY_MS), sample];
}
