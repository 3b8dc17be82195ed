// What the archive of the log costs the database's writes, and how long it takes to rewind them.

import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { PROGRAM } from "../../test/support/checkout.js";
import { IDS } from "../../test/support/member-processes.js";
import { start as startProcess, stopAll } from "../../test/support/process.js";
import { scratchFolder } from "../../test/support/scratch-folder.js";
import { median } from "../median.js";
import { rateOf, start } from "./database.js";

const ROUNDS = 15;
const COMMITS = [250_000, 1_000_000];
const LOAD = { kind: "insert", inFlight: [100] } as const;
/** Time for the first backup, and for the last piece. */
const SETTLE_MS = 5000;
const PRINT_MEMORY =
  'data:text/javascript,process.on("exit",()=>console.log(process.resourceUsage().maxRSS))';

export async function benchArchive(ms: number): Promise<void> {
  const archive = scratchFolder();
  const marks: { commits: number; slot: number; writingMs: number }[] = [];
  try {
    const archiving = await start("openDatabase", IDS, archive);
    const plain = await start("openDatabase", IDS);
    await sleep(SETTLE_MS);
    const ratios: number[] = [];
    for (let round = 0; marks.length < COMMITS.length; round += 1) {
      const rate = await rateOf(archiving, LOAD, ms);
      if (round <= ROUNDS) ratios.push(rate / (await rateOf(plain, LOAD, ms)));
      const commits = await archiving.ask(1, "countRows");
      if (commits >= COMMITS[marks.length]!)
        marks.push({ commits, slot: await archiving.ask(1, "slot"), writingMs: (round + 1) * ms });
    }
    // The first round warms up the compilers.
    console.log(`\ninserts with an archive, against without: ${median(ratios.slice(1)).toFixed(2)}`);
    await sleep(SETTLE_MS);
  } finally {
    await stopAll();
  }
  console.log("\n| commits | writing | rewinding | ratio | memory |\n|---|---|---|---|---|");
  for (const { commits, slot, writingMs } of marks) {
    const args = [
      "snapshot",
      "rewind",
      archive,
      "--until-slot",
      String(slot),
      join(scratchFolder(), "rewound"),
    ];
    const startedAt = performance.now();
    const output = await startProcess(process.execPath, [
      "--import",
      PRINT_MEMORY,
      PROGRAM,
      ...args,
    ]).succeeded();
    const rewindingMs = performance.now() - startedAt;
    const megabytes = Math.round(Number(/^\d+$/m.exec(output)?.[0]) / 1000);
    const times = [writingMs, rewindingMs].map((each) => `${(each / 1000).toFixed(1)} s`).join(" | ");
    console.log(
      `| ${commits.toLocaleString("en")} | ${times} | ${(rewindingMs / writingMs).toFixed(2)} | ${megabytes} MB |`,
    );
  }
}
