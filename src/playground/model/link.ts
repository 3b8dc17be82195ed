// A whole run as the last part of a web address: `seed=1&moves=12.propose-1-x,40.crash-1&at=57`. The page repeats the
// run from this.
import { type Move, readMove, writeMove } from "./moves.js";
import { MAX_STEPS, type TimedMove } from "./run.js";
import type { Setup } from "./world.js";

export interface SharedRun {
  readonly setup: Setup;
  readonly moves: readonly TimedMove[];
  /** The step to show. */
  readonly at: number;
}

export const DEFAULT_SETUP: Setup = { replicas: 5, seed: 1, filled: 0 };
const MOST_REPLICAS = 7;
const MOST_FILLED = 200;

export function writeLink({ setup, moves, at }: SharedRun): string {
  const parts = [`seed=${setup.seed}`];
  if (setup.replicas !== DEFAULT_SETUP.replicas) parts.push(`replicas=${setup.replicas}`);
  if (setup.filled !== DEFAULT_SETUP.filled) parts.push(`filled=${setup.filled}`);
  if (setup.voters !== undefined) parts.push(`voters=${setup.voters}`);
  const made = moves.filter(({ step }) => step <= at).map(({ step, move }) => `${step}.${writeMove(move)}`);
  if (made.length > 0) parts.push(`moves=${made.join(",")}`);
  return [...parts, `at=${at}`].join("&");
}

/** The inverse of `writeLink`. Returns a sentence if the text is not a run. */
export function readLink(text: string): SharedRun | string {
  const fields = new Map<string, string>();
  for (const part of text.split("&")) {
    const [name = "", ...value] = part.split("=");
    fields.set(name, value.join("="));
  }
  const whole = (name: string, least: number, most: number, standard: number): number => {
    const digits = fields.get(name) ?? String(standard);
    const number = /^\d{1,9}$/.test(digits) ? Number(digits) : -1;
    if (number < least || number > most) wrong ??= `${name} must be a number from ${least} to ${most}`;
    return number;
  };
  let wrong: string | null = null;
  const replicas = whole("replicas", 1, MOST_REPLICAS, DEFAULT_SETUP.replicas);
  const setup: Setup = {
    replicas,
    seed: whole("seed", 0, 999_999_999, DEFAULT_SETUP.seed),
    filled: whole("filled", 0, MOST_FILLED, DEFAULT_SETUP.filled),
    ...(fields.has("voters") ? { voters: whole("voters", 1, replicas, replicas) } : {}),
  };
  const at = whole("at", 0, MAX_STEPS, 0);
  const moves: TimedMove[] = [];
  for (const word of (fields.get("moves") ?? "").split(",")) {
    if (word === "") continue;
    const [, step, text] = /^(\d{1,9})\.(.*)$/.exec(word) ?? [];
    const move: Move | null = text === undefined ? null : readMove(text, setup.replicas);
    if (move === null) wrong ??= `it has an unknown move, "${word}"`;
    else moves.push({ step: Number(step), move });
  }
  return wrong === null ? { setup, moves, at } : `This link cannot be opened: ${wrong}.`;
}
