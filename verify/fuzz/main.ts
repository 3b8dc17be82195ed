// `npm run sim -- fuzz`: sends generated and damaged input to what a stranger reaches before logging in, in this
// process and without sockets. Exit status 0: nothing threw, hung or grew; 1: something did; 2: wrong usage.
//   TARGET...      http2 (with HPACK, gRPC and protobuf), http1 (with JSON and WebSockets), peers; default: all
//   --seed N       of the first round; default: the time       --rounds N    of 200 connections each
//   --seconds S    for each target; default: 60                --planted     checks that planted bugs are found
import { parseArgs } from "node:util";
import { helpIfAsked } from "../../test/support/help.js";
import { patchedTree } from "../../test/support/patched-tree.js";
import { type Campaign, fuzz, TARGET_NAMES, type TargetName } from "./campaign.js";
import { PLANTED_BUGS } from "./planted-bugs.js";

const USAGE = `npm run sim -- fuzz [${TARGET_NAMES.join("|")}]... [--seed N] [--rounds N] [--seconds S] [--planted]`;

const OPTIONS = {
  seed: { type: "string" },
  rounds: { type: "string" },
  seconds: { type: "string" },
  planted: { type: "boolean", default: false },
} as const;

interface Plan {
  readonly targets: readonly TargetName[];
  readonly extent: Omit<Campaign, "target">;
  readonly isPlanted: boolean;
}

/** Throws if the arguments are invalid. */
function readPlan(): Plan {
  const { values, positionals } = parseArgs({ options: OPTIONS, allowPositionals: true });
  const numberOf = (name: "seed" | "rounds" | "seconds", standard: number): number => {
    const text = values[name];
    if (text === undefined || /^\d{1,15}$/.test(text)) return Number(text ?? standard);
    throw new Error(`--${name} ${text} is not a whole number`);
  };
  const targets = positionals.map((word) => {
    const name = TARGET_NAMES.find((known) => known === word);
    if (name === undefined) throw new Error(`there is no target ${word}`);
    return name;
  });
  const extent = {
    seed: numberOf("seed", Date.now()),
    rounds: numberOf("rounds", Number.POSITIVE_INFINITY),
    seconds: numberOf("seconds", values.rounds === undefined ? 60 : Number.POSITIVE_INFINITY),
  };
  return { targets: targets.length > 0 ? targets : TARGET_NAMES, extent, isPlanted: values.planted };
}

async function search({ targets, extent }: Plan): Promise<boolean> {
  let hasPassed = true;
  for (const target of targets) {
    const { done, outcomes, failure } = await fuzz({ target, ...extent });
    const counts = Object.entries(outcomes).map(([outcome, count]) => `${outcome} ${count}`);
    console.log(`${target}: ${done} rounds from seed ${extent.seed} passed: ${counts.sort().join(", ")}`);
    if (failure === null) continue;
    hasPassed = false;
    console.log(
      `${failure}\nTo repeat the round: npm run sim -- fuzz ${target} --seed ${extent.seed + done} --rounds 1`,
    );
    console.log(
      `With those before it: npm run sim -- fuzz ${target} --seed ${extent.seed} --rounds ${done + 1}`,
    );
  }
  return hasPassed;
}

async function findPlanted({ targets, extent }: Plan): Promise<boolean> {
  let hasPassed = true;
  for (const bug of PLANTED_BUGS.filter(({ target }) => targets.includes(target))) {
    const tree = patchedTree([bug]);
    const { done, failure } = await fuzz({ target: bug.target, ...extent }, tree.directory).finally(
      tree.remove,
    );
    const how = failure === null ? `NOT FOUND in ${done} rounds` : `found in round ${done + 1}`;
    console.log(`${bug.what}: ${how}\n    ${failure?.split("\n    at ")[0]?.replaceAll("\n", " ") ?? ""}`);
    hasPassed &&= failure !== null;
  }
  return hasPassed;
}

helpIfAsked(USAGE);
let plan: Plan;
try {
  plan = readPlan();
} catch (error) {
  console.error(`${(error as Error).message}\nUsage: ${USAGE}`);
  process.exit(2);
}
process.exitCode = (await (plan.isPlanted ? findPlanted : search)(plan)) ? 0 : 1;
