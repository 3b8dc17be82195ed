// Three members of dragonboat, which make their own load.
import { EventEmitter, once } from "node:events";
import { join } from "node:path";
import { ROOT } from "../../test/support/checkout.js";
import { freePorts } from "../../test/support/free-port.js";
import { buildGoProgram } from "../../test/support/go-programs.js";
import { IDS } from "../../test/support/member-processes.js";
import { start } from "../../test/support/process.js";
import { scratchFolder } from "../../test/support/scratch-folder.js";
import type { Work } from "./member.js";

/** Loads all members at once. `inFlight` is for each. */
export type Load = (ms: number, inFlight: number, keys: number) => Promise<Work[]>;

export function buildDragonboat(): string {
  return buildGoProgram(".", "dragonboat", join(ROOT, "bench/objects/dragonboat"));
}

export async function startDragonboat(program: string, logShards: number, groups = 1): Promise<Load> {
  const port = await freePorts(IDS);
  const members = IDS.map((id) => {
    const results = new EventEmitter();
    const onLine = (line: string) =>
      line.startsWith("done ") && results.emit("done", ...line.split(" ").slice(1).map(Number));
    const running = start(program, [id, port, scratchFolder(), logShards, groups].map(String), {
      input: "",
      onLine,
    });
    return { running, results };
  });
  await Promise.all(members.map(({ running }) => running.line("ready")));
  return (...given) =>
    Promise.all(
      members.map(async ({ running, results }) => {
        running.process.stdin!.write(`${given.join(" ")}\n`);
        const ended = running.ended.then(() => Promise.reject(new Error(running.output)));
        const [done, cpuMicros] = (await Promise.race([once(results, "done"), ended])) as [number, number];
        return { done, cpuMicros };
      }),
    );
}
