// Watches on a large scale, and compared with those of a recent etcd.

import { builtEtcd } from "../../bench/against/etcd-program.js";
import { talkWithProcess } from "../etcd-watches/process.js";
import { assertSame } from "../etcd-watches/talk.js";
import { PROGRAM } from "../support/checkout.js";
import { SEED } from "../support/seeded.js";
import { watchThroughKills } from "../system/cluster/watched-kills.js";
import { Tally } from "./tally.js";

const WATCHES = 1_000;
const STEPS = 200;

export async function testWatches(): Promise<Tally> {
  const tally = new Tally();
  await tally.run(`${WATCHES} watches while members are killed`, () => watchThroughKills(WATCHES));
  const etcd = builtEtcd();
  if (etcd === null) {
    console.log("watches were not compared with a recent etcd; `npm run bench -- --against etcd` builds it");
    return tally;
  }
  await tally.run(`watches after the steps from seed ${SEED}`, () => compare(etcd, SEED));
  return tally;
}

/** Takes Synod and etcd through the same random steps, after which their watches must be told the same. */
async function compare(etcd: string, seed: number): Promise<void> {
  const [expected, told] = await Promise.all([
    talkWithProcess([etcd], seed, STEPS),
    talkWithProcess([process.execPath, PROGRAM, "serve"], seed, STEPS),
  ]);
  assertSame(told, expected);
}
