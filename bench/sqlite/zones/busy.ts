// An application whose event loops are busy with rendering, in three zones: how long its requests wait on PostgreSQL
// and with each way to use Synod, and what the others notice when the program beside the leader blocks.
import { setTimeout as sleep } from "node:timers/promises";
import { inTime } from "../../../src/base/wait.js";
import { NodeClock } from "../../../src/library/node/node-clock.js";
import { IDS } from "../../../test/support/member-processes.js";
import { stopAll } from "../../../test/support/process.js";
import { amount, markdownTable, ratio } from "../../markdown.js";
import { mean } from "../../mean.js";
import type { Traffic } from "./application.js";
import { FROM_AFAR } from "./places.js";
import { startPostgres } from "./postgres.js";
import { type Application, DELAY, startApplication, startZones } from "./setup.js";
import type { StoreName } from "./stores.js";

type Applications = ReadonlyMap<StoreName, Application>;

const COMPARED: readonly StoreName[] = [
  "PostgreSQL",
  "Synod",
  "Synod with `maxAgeMs` and `catchUp`",
  "Synod with `connectSync`",
];
const PER_SECOND = 30;
const RENDER_MS: readonly number[] = [0, 15, 22];
const ROUNDS = 4;
const WARM_UP_PER_SECOND = 100;
const BLOCKS = 3;
const BLOCK_MS = 1500;
/** Requests also arrive for this long before and after a block. */
const MARGIN_MS = 500;
const OVERTIME_MS = 20_000;

export async function benchBusyApplication(ms: number): Promise<void> {
  let stopPostgres: (() => Promise<unknown>) | undefined;
  try {
    const applications = new Map<StoreName, Application>();
    for (const store of COMPARED) {
      const port = await startZones();
      if (store === "PostgreSQL") stopPostgres = await startPostgres(port, FROM_AFAR);
      const application = await startApplication(store, port, FROM_AFAR);
      await serve(application, IDS, { perSecond: WARM_UP_PER_SECOND, renderMs: 0, ms: 2 * ms, seed: 0 });
      applications.set(store, application);
    }
    await compareRendering(applications, ms);
    await compareBlockedLeaders(applications);
  } finally {
    await stopPostgres?.();
    await stopAll();
  }
}

/** Resolves with the milliseconds of all requests on the processes `ids`. */
async function serve(application: Application, ids: readonly number[], traffic: Traffic): Promise<number[]> {
  const served = Promise.all(ids.map((id) => application.ask(id, "serve", traffic)));
  const times = await inTime(new NodeClock(), traffic.ms + OVERTIME_MS, served);
  if (!Array.isArray(times)) throw new Error(`a request has had no answer for ${OVERTIME_MS} ms`);
  return times.flat();
}

async function compareRendering(applications: Applications, ms: number): Promise<void> {
  const rows: string[][] = [];
  for (const renderMs of RENDER_MS) {
    const times = new Map<StoreName, number[]>();
    // They take turns, so that a slow spell of the machine hits all of them.
    for (let seed = 1; seed <= ROUNDS; seed += 1)
      for (const [store, application] of applications) {
        const more = await serve(application, IDS, { perSecond: PER_SECOND, renderMs, ms, seed });
        times.set(store, more.concat(times.get(store) ?? []));
      }
    const reference = mean(times.get("PostgreSQL")!);
    const cells = [...times].map(([store, own]) => {
      const time = amount(mean(own), "ms");
      return store === "PostgreSQL" ? time : `${time} (${ratio(mean(own) / reference)})`;
    });
    rows.push([amount(renderMs, "ms"), amount((100 * renderMs * PER_SECOND) / 1000, "%"), ...cells]);
  }
  console.log(`\n${PER_SECOND} requests a second in each of three zones, ${DELAY} apart.`);
  console.log("The mean time until a request has its data, and its ratio to PostgreSQL's:");
  console.log(
    markdownTable(["rendering", "share of the event loop", ...applications.keys()], rows).join("\n"),
  );
}

async function compareBlockedLeaders(applications: Applications): Promise<void> {
  const rows: string[][] = [];
  for (const [store, application] of applications) {
    let slowestMs = 0;
    let elections = 0;
    for (let seed = 1; seed <= BLOCKS; seed += 1) {
      const { leader, ballot } = await application.ask(1, "leadership");
      const others = IDS.filter((id) => id !== leader);
      const [times] = await Promise.all([
        serve(application, others, {
          perSecond: PER_SECOND,
          renderMs: 0,
          ms: BLOCK_MS + 2 * MARGIN_MS,
          seed,
        }),
        sleep(MARGIN_MS).then(() => application.ask(leader, "block", BLOCK_MS)),
      ]);
      slowestMs = Math.max(slowestMs, ...times);
      if ((await application.ask(1, "leadership")).ballot !== ballot) elections += 1;
    }
    rows.push([store, amount(slowestMs, "ms"), `${elections} of ${BLOCKS}`]);
  }
  console.log(`\nThe program in the zone of the leader or primary blocks for ${BLOCK_MS} ms:`);
  console.log(
    markdownTable(["database", "slowest request on the others", "blocks that cost an election"], rows).join(
      "\n",
    ),
  );
}
