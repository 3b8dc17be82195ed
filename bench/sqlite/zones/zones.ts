// One application in three processes, on `openDatabase` and on PostgreSQL with a synchronous standby: first in three
// zones, and then in one.
import { inTime } from "../../../src/base/wait.js";
import { NodeClock } from "../../../src/library/node/node-clock.js";
import { IDS } from "../../../test/support/member-processes.js";
import { stopAll } from "../../../test/support/process.js";
import { amount, markdownTable, ratio } from "../../markdown.js";
import { mean } from "../../mean.js";
import { medianRound } from "../../median.js";
import type { Work } from "./application.js";
import { FROM_AFAR } from "./places.js";
import { startPostgres } from "./postgres.js";
import { type Application, DELAY, startApplication, startZones } from "./setup.js";
import type { StoreName } from "./stores.js";

const ROUNDS = 3;
const WARM_UP_MS = 8000;
/** A system that has not ended its round so long after its time has a rate of 0 in it. */
const OVERTIME_MS = 20_000;
type Row = readonly [name: string, work: Work, callers: number];

const READ_ROWS: readonly Row[] = [
  ["requests with one read", "shortPage", 1],
  ["requests with five reads", "page", 1],
  ["the same", "page", 10],
];
const WRITE_ROWS: readonly Row[] = [
  ["inserts", "insert", 1],
  ["the same", "insert", 10],
  ["transactions of four statements", "transaction", 1],
  ["the same", "transaction", 10],
  ["a mix with 15 % writes", "mix", 10],
];

export async function benchZones(ms: number): Promise<void> {
  for (const distance of [FROM_AFAR, 0])
    await benchStore("Synod with `maxAgeMs` and `catchUp`", [...READ_ROWS, ...WRITE_ROWS], distance, ms);
}

export function benchSharedRounds(ms: number): Promise<void> {
  return benchStore("Synod with `async`", WRITE_ROWS, FROM_AFAR, ms);
}

async function benchStore(
  store: StoreName,
  rows: readonly Row[],
  distance: number,
  ms: number,
): Promise<void> {
  try {
    const port = await startZones();
    const stopPostgres = await startPostgres(port, distance);
    console.log(`\n${store}, ${distance === 0 ? "in one zone" : `in three zones, ${DELAY} apart`}:`);
    const synod = await started(store, port, distance);
    await compare(synod, await started("PostgreSQL", port, distance), rows, ms);
    await stopPostgres();
  } finally {
    await stopAll();
  }
}

async function started(store: StoreName, port: number, distance: number): Promise<Application> {
  const application = await startApplication(store, port, distance);
  await measure(application, "mix", 10, WARM_UP_MS);
  return application;
}

interface Measured {
  readonly rate: number;
  readonly p99: number;
}

/** The rate is that for requests which are spread evenly, so one fast process does not hide two slow ones. */
async function measure(application: Application, work: Work, callers: number, ms: number): Promise<Measured> {
  const loads = Promise.all(IDS.map((id) => application.ask(id, "load", work, callers, ms)));
  const times = await inTime(new NodeClock(), ms + OVERTIME_MS, loads);
  if (!Array.isArray(times)) return { rate: 0, p99: OVERTIME_MS };
  const sorted = times.flat().sort((a, b) => a - b);
  return {
    rate: (1000 * IDS.length * callers) / mean(times.map(mean)),
    p99: sorted[Math.floor(0.99 * sorted.length)]!,
  };
}

async function compare(
  synod: Application,
  postgres: Application,
  works: readonly Row[],
  ms: number,
): Promise<void> {
  const rows: string[][] = [];
  for (const [name, work, callers] of works) {
    const rounds: { own: Measured; peer: Measured }[] = [];
    while (rounds.length < ROUNDS)
      rounds.push({
        own: await measure(synod, work, callers, ms),
        peer: await measure(postgres, work, callers, ms),
      });
    const { own, peer } = medianRound(rounds, ({ own, peer }) => own.rate / peer.rate);
    rows.push([
      name,
      String(callers),
      ...[own, peer].map(({ rate }) => `${amount(rate)}/s`),
      ratio(own.rate / peer.rate),
      ...[own, peer].map(({ p99 }) => amount(Math.round(p99), "ms")),
    ]);
  }
  const header = ["work", "callers in each", "Synod", "PostgreSQL", "ratio", "p99, Synod", "p99, PostgreSQL"];
  console.log(markdownTable(header, rows).join("\n"));
}
