// Fuzzes one target, round by round, in a thread of its own, so that `campaign.ts` can end it if it hangs.
import assert from "node:assert/strict";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { answerOrders } from "../pool/answer-orders.js";
import type { Outcomes, Round, TargetName } from "./campaign.js";
import { http1Target, http2Target } from "./client-port.js";
import { Dice } from "./dice.js";
import { peerTarget } from "./peer-port.js";
import type { Target } from "./target.js";

const TARGETS: Readonly<Record<TargetName, () => Promise<Target>>> = {
  http2: http2Target,
  http1: http1Target,
  peers: peerTarget,
};
const CONNECTIONS_IN_ROUND = 200;
/** Memory is measured after every so many rounds. By the first time, most code is compiled and most caches are full. */
const ROUNDS_TO_MEASURE = 50;
const MOST_GROWTH_BYTES = 12 << 20;

setFlagsFromString("--expose-gc");
const collectGarbage = runInNewContext("gc") as () => void;

function bytesInUse(): number {
  // The memory of buffers is freed one collection late.
  collectGarbage();
  collectGarbage();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

const outcomes: Record<string, number> = {};
let target: Target | undefined;
let firstBytes: number | undefined;
let done = 0;

/** Returns the outcomes of all rounds so far. */
async function runRound({ target: name, seed }: Round): Promise<Outcomes> {
  target ??= await TARGETS[name]();
  const dice = new Dice(seed);
  await target.begin?.(dice);
  for (let i = 0; i < CONNECTIONS_IN_ROUND; i += 1) {
    dice.chooseDamage();
    const outcome = await target.connect(dice);
    outcomes[outcome] = (outcomes[outcome] ?? 0) + 1;
  }
  await target.settle();
  if ((done + 1) % ROUNDS_TO_MEASURE === 0) {
    const bytes = bytesInUse();
    firstBytes ??= bytes;
    assert.ok(
      bytes - firstBytes < MOST_GROWTH_BYTES,
      `memory has grown from ${firstBytes} to ${bytes} bytes`,
    );
  }
  done += 1;
  return outcomes;
}

answerOrders(runRound);
