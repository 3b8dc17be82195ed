// `connectSync` on one replica and at the leader of three, beside better-sqlite3 on a file that syncs each commit.
import { setTimeout as sleep } from "node:timers/promises";
import { ormPackages } from "../../test/orms/packages.js";
import { freePorts } from "../../test/support/free-port.js";
import { IDS, MemberProcesses } from "../../test/support/member-processes.js";
import { stopAll } from "../../test/support/process.js";
import { duration, markdownTable, ratio } from "../markdown.js";
import { medianRound } from "../median.js";
import type { Requests, Work } from "./sync-member.js";

type Replicas = MemberProcesses<Requests>;

/** Odd, so that one round is the median. */
const ROUNDS = 5;
/** Replicas go on working after a commit, which must not slow the file down. */
const SETTLE_MS = 200;
/** A commit runs hundreds of functions once each, so the compilers need thousands of commits. */
const COMMIT_WARM_UP_MS = 10_000;
const ROWS: readonly (readonly [name: string, work: Work])[] = [
  ["100,000 inserts in one transaction", "fill"],
  ["a point read, in a loop", "read"],
  ["a commit of one insert", "commit"],
];

export async function benchSync(ms: number): Promise<void> {
  const program = new URL("./sync-member.js", import.meta.url);
  const packages = await ormPackages();
  const rows: string[][] = [];
  for (const ids of [[1], IDS]) {
    const count = String(ids.length);
    const replicas: Replicas = new MemberProcesses(program, await freePorts(ids), packages, count);
    try {
      await Promise.all(ids.map((id) => replicas.start(id)));
      const leader = await replicas.ask(1, "leader");
      for (const [name, work] of ROWS)
        rows.push([name, count, ...(await compare(replicas, leader, work, ms))]);
    } finally {
      await stopAll();
    }
  }
  console.log(`\nOf ${ROUNDS} rounds, the one with the median ratio:`);
  console.log(
    markdownTable(["work", "replicas", "`connectSync`", "better-sqlite3", "ratio"], rows).join("\n"),
  );
}

/** The two take turns, so that a slow spell of the machine hits both. */
async function compare(replicas: Replicas, id: number, work: Work, ms: number): Promise<string[]> {
  const round = async (): Promise<{ synod: number; file: number }> => {
    const synod = await replicas.ask(id, "measure", "synod", work, ms / ROUNDS);
    await sleep(SETTLE_MS);
    return { synod, file: await replicas.ask(id, "measure", "file", work, ms / ROUNDS) };
  };
  if (work === "commit") await replicas.ask(id, "measure", "synod", work, COMMIT_WARM_UP_MS);
  await round(); // Warms up the compilers.
  const rounds = [];
  while (rounds.length < ROUNDS) rounds.push(await round());
  const { synod, file } = medianRound(rounds, ({ synod, file }) => synod / file);
  return [duration(synod), duration(file), ratio(synod / file)];
}
