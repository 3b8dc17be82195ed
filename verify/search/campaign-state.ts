// The state of a campaign in a file, so that it can be stopped at any time and resumed. It includes a hash of the
// compiled code, because a seed gives the same run only with the same code.
import { createHash } from "node:crypto";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { CommandFailed } from "../../src/cli/failures.js";
import { noSums, type Sums } from "./campaign-sums.js";
import { writeText } from "./write-text.js";

export interface CampaignState {
  /** The name of the search. */
  readonly name: string;
  readonly build: string;
  readonly first: number;
  /** Null: the campaign is limited by time instead. */
  readonly last: number | null;
  /** The first seed that was never started, and earlier ones that were not finished. */
  next: number;
  open: number[];
  readonly sums: Sums;
}

/** The folders whose code a run executes. */
const FOLDERS = ["src", "verify"];

/** Returns a hash of the compiled code. */
export function buildOf(): string {
  const root = fileURLToPath(new URL("../../", import.meta.url));
  const hash = createHash("sha256");
  for (const folder of FOLDERS) {
    const names = readdirSync(join(root, folder), { recursive: true, encoding: "utf8" });
    for (const name of names.filter((one) => one.endsWith(".js") && !one.endsWith(".test.js")).sort()) {
      hash.update(`${folder}/${name}\0`).update(readFileSync(join(root, folder, name)));
    }
  }
  return hash.digest("hex").slice(0, 16);
}

export function newState(name: string, first: number, last: number | null): CampaignState {
  return { name, build: buildOf(), first, last, next: first, open: [], sums: noSums() };
}

export function writeState(path: string, state: CampaignState): void {
  writeText(path, `${JSON.stringify(state, null, 1)}\n`);
}

/**
 * Reads the state, or returns null if there is no such file. Throws `CommandFailed` if the file is invalid, or belongs
 * to another search, other seeds or other code.
 */
export function readState(
  path: string,
  search: string,
  seeds: readonly [number, number] | null,
): CampaignState | null {
  if (!existsSync(path)) return null;
  const state = parse(path);
  if (state.name !== search)
    throw new CommandFailed(`${path} is the state of the search ${state.name}, not of ${search}`);
  const name = (first: number, last: number | null) => `seeds ${first}-${last ?? ""}`;
  const isOther = seeds === null ? state.last !== null : state.first !== seeds[0] || state.last !== seeds[1];
  if (isOther) {
    const asked = seeds === null ? "a campaign limited by time" : name(...seeds);
    throw new CommandFailed(`${path} is the state of ${name(state.first, state.last)}, not of ${asked}`);
  }
  if (state.build !== buildOf()) {
    throw new CommandFailed(
      `${path} is the state of a campaign with different code, in which the same seeds gave different runs; delete it or choose another file`,
    );
  }
  return state;
}

function parse(path: string): CampaignState {
  let state: unknown;
  try {
    state = JSON.parse(readFileSync(path, "utf8"));
  } catch (error) {
    throw new CommandFailed(`cannot read the state of the campaign: ${path}: ${(error as Error).message}`);
  }
  if (!isLike(state, newState("", 0, 0))) throw new CommandFailed(`${path} is not the state of a campaign`);
  return state as CampaignState;
}

/** Whether `value` has all fields of `model` with the same types. Where the model has null, any value is accepted. */
function isLike(value: unknown, model: unknown): boolean {
  if (model === null) return true;
  if (typeof model !== "object") return typeof value === typeof model || value === null;
  if (typeof value !== "object" || value === null || Array.isArray(value) !== Array.isArray(model))
    return false;
  return Object.entries(model).every(([name, field]) => {
    return Object.hasOwn(value, name) && isLike((value as Record<string, unknown>)[name], field);
  });
}
