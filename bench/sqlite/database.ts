// Both forms of the database on three replicas through `@libsql/client`, beside that client on one plain SQLite file.
import { ormPackages } from "../../test/orms/packages.js";
import { freePorts } from "../../test/support/free-port.js";
import { IDS, MemberProcesses } from "../../test/support/member-processes.js";
import { stopAll } from "../../test/support/process.js";
import { median, medianRound } from "../median.js";
import type { Requests } from "./database-member.js";

const RUNS = 3;
/** Beside the long transaction. */
const READERS = 10;

const shown = (number: number): string => Math.round(number).toLocaleString("en");

type Processes = MemberProcesses<Requests>;

interface Row {
  readonly name: string;
  readonly kind: Parameters<Requests["load"]>[0];
  /** At the leader, and at the followers. */
  readonly inFlight: readonly number[];
}

const ROWS: readonly Row[] = [
  { name: "inserts at the leader, 100 in flight", kind: "insert", inFlight: [100] },
  { name: "the same at a follower", kind: "insert", inFlight: [0, 100] },
  { name: "inserts at the leader, one at a time", kind: "insert", inFlight: [1] },
  { name: "linearizable point reads at the leader, 100 in flight", kind: "read", inFlight: [100] },
  { name: "the same at a follower", kind: "read", inFlight: [0, 100] },
  {
    name: "transactions of three statements, 20 that compete from all replicas",
    kind: "transaction",
    inFlight: [7, 7, 6],
  },
];

export async function benchDatabase(ms: number): Promise<void> {
  try {
    const pages = await start("openDatabase", IDS);
    const logged = await start("createDatabase", IDS);
    const alone = await start("alone", [1]);
    console.log(
      "\n| work | `openDatabase` | `createDatabase` | ratio | one file | ratio |\n|---|---|---|---|---|---|",
    );
    for (const row of ROWS) {
      const runs: Record<"pages" | "logged" | "alone", number>[] = [];
      for (let run = 0; run <= RUNS; run += 1)
        runs.push({
          pages: await rateOf(pages, row, ms),
          logged: await rateOf(logged, row, ms),
          alone: await alone.ask(1, "load", row.kind, sumOf(row.inFlight), ms / 2),
        });
      // The first run warms up the compilers.
      runs.shift();
      const rates = medianRound(runs, (run) => run.pages / run.alone);
      const peers = [rates.logged, rates.alone].flatMap((peer) => [
        `${shown(peer)}/s`,
        (rates.pages / peer).toFixed(2),
      ]);
      console.log(`| ${row.name} | ${shown(rates.pages)}/s | ${peers.join(" | ")} |`);
    }
    await longTransactions(pages);
  } finally {
    await stopAll();
  }
}

export async function start(form: string, ids: readonly number[], archive = ""): Promise<Processes> {
  const program = new URL("./database-member.js", import.meta.url);
  const processes: Processes = new MemberProcesses(
    program,
    await freePorts(IDS),
    await ormPackages(),
    form,
    archive,
  );
  await Promise.all(ids.map((id) => processes.start(id)));
  await processes.ask(1, "create");
  return processes;
}

async function leaderFirst(replicas: Processes): Promise<number[]> {
  const leads = await Promise.all(IDS.map((id) => replicas.ask(id, "isLeader")));
  const leader = IDS[leads.indexOf(true)]!;
  return [leader, ...IDS.filter((id) => id !== leader)];
}

export async function rateOf(
  replicas: Processes,
  { kind, inFlight }: Omit<Row, "name">,
  ms: number,
): Promise<number> {
  const ids = await leaderFirst(replicas);
  const rates = inFlight.map((count, i) =>
    count === 0 ? 0 : replicas.ask(ids[i]!, "load", kind, count, ms),
  );
  return sumOf(await Promise.all(rates));
}

async function longTransactions(replicas: Processes): Promise<void> {
  const [leader] = await leaderFirst(replicas);
  for (const statements of [1000, 10_000]) {
    const runs: number[] = [];
    for (let run = 0; run < RUNS; run += 1)
      runs.push(await replicas.ask(leader!, "longTransaction", statements, READERS));
    console.log(
      `beside ${READERS} steady readers, a transaction of ${shown(statements)} inserts takes ${shown(median(runs))} ms`,
    );
  }
}

function sumOf(numbers: readonly number[]): number {
  return numbers.reduce((sum, number) => sum + number, 0);
}
