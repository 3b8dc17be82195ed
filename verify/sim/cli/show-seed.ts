// `npm run sim -- --show`: serves the playground's page with the end of a run.

import { stopAsked } from "../../../src/cli/daemon/signals.js";
import { pageWith, servePage } from "../../../src/cli/playground/page-server.js";
import type { SimTrace, TraceLine } from "../../../src/playground/model/trace.js";
import { inScenario, type Scenario } from "../../scenario.js";
import { drawSchedule } from "../runs/draw-schedule.js";
import { runSchedule } from "./seed-outcome.js";

/** The page shows the end of a run: what led to a violation is usually there. */
const MOST_LINES = 3000;
const HIGHEST_SEED = 2 ** 32;

/** Serves until the process is asked to stop. */
export async function showSeed(seed: number, scenarioOf: (seed: number) => Scenario): Promise<void> {
  const stop = stopAsked();
  const server = await servePage(0, () => pageWith(null), {
    "/sim": (query) => traceSeed(query.get("seed") ?? "", scenarioOf),
  });
  console.log(`the run is at ${server.url}#sim=${seed} (Ctrl-C stops it)`);
  await stop;
  server.close();
}

async function traceSeed(text: string, scenarioOf: (seed: number) => Scenario): Promise<SimTrace> {
  const seed = Number(text);
  if (!/^\d+$/.test(text) || seed > HIGHEST_SEED)
    throw new Error(`"${text}" is not a seed: use a whole number`);
  const schedule = await inScenario(scenarioOf(seed), () => drawSchedule(seed));
  let lines: TraceLine[] = [];
  const { violation } = await runSchedule(schedule, (at, id, line) => {
    lines.push([at, id, line]);
    if (lines.length > 2 * MOST_LINES) lines = lines.slice(-MOST_LINES);
  });
  return { seed, replicas: schedule.replicas, violation, lines: lines.slice(-MOST_LINES) };
}
