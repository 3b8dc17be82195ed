// Watches on a large scale, and compared with those of etcd.

import { talkWithProcess } from "../etcd-watches/process.js";
import { assertSame } from "../etcd-watches/talk.js";
import { PROGRAM } from "../support/checkout.js";
import { etcdProgram } from "../support/go-programs.js";
import { SEED } from "../support/seeded.js";
import { watchThroughKills } from "../system/cluster/watched-kills.js";
import { Tally } from "./tally.js";

const WATCHES = 1_000;
const STEPS = 200;

export async function testWatches(): Promise<Tally> {
  const tally = new Tally();
  await tally.run(`${WATCHES} watches while members are killed`, () => watchThroughKills(WATCHES));
  await tally.run(`watches after the steps from seed ${SEED}`, () => compare(SEED));
  return tally;
}

/** Takes Synod and etcd through the same random steps, after which their watches must be told the same. */
async function compare(seed: number): Promise<void> {
  const [expected, told] = await Promise.all([
    talkWithProcess([etcdProgram("etcd")], seed, STEPS),
    talkWithProcess([process.execPath, PROGRAM, "serve"], seed, STEPS),
  ]);
  assertSame(told, expected);
}
