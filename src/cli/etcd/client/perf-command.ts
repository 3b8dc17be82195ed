// `check perf`: writes to a cluster at a fixed rate, judges how it keeps up, and deletes the keys again.
import { randomFillSync } from "node:crypto";
import { Command } from "commander";
import { KVDefinition, PutRequest, RangeRequest } from "../../../transport/proto/gen/rpc.js";
import { CommandFailed, orFailure, UsageError } from "../../failures.js";
import { StageLine } from "../../format/stage-line.js";
import { bytesOfText } from "../../format/utf8.js";
import { defragmentEach } from "./cluster-commands.js";
import type { Connection } from "./connection.js";
import { keyRange } from "./key-ranges.js";
import { nextCommand } from "./next-command.js";
import { applyLoad, LOADS, type Load, type Measured, verdictOn } from "./perf-load.js";
import { type ClientFlags, connectionOf, durationFlag, withConnection } from "./session.js";

const KEY_BYTES = 256;
const RANDOM_BYTES = 10;
const VALUE = new Uint8Array(1024);
/** Deleting all the keys takes longer than other commands. */
const CLEANUP_MS = 60_000;
/** How many clients connect at a time. */
const CONNECTING = 25;
const SHOW_MS = 200;

const { methods } = KVDefinition;

const HELP = `
The loads s, m, l and xl are ${LOADS.map(({ perSecond }) => perSecond).join(", ")} writes of 1 KiB per second. The check passes if over 90 % of that
rate is reached without errors, no write takes more than 500 ms, and the standard deviation is at most 100 ms.
The keys are deleted afterwards, also after Ctrl-C, but their history takes space until it is compacted.`;

interface PerfFlags extends ClientFlags {
  readonly load: string;
  readonly prefix: string;
  readonly duration?: number;
  readonly autoCompact?: boolean;
  readonly autoDefrag?: boolean;
}

export function perfCommand(): Command {
  const command = new Command("perf")
    .description("Writes to the cluster for a minute, and says whether it is fast enough")
    .option("--load <size>", "s (small), m (medium), l (large) or xl (xLarge)", "s")
    .option("--prefix <prefix>", "prefix of the keys to write, which must be unused", "/etcdctl-check-perf/")
    .option("--duration <duration>", "how long to write (default: 60s)", durationFlag("--duration"))
    .option("--auto-compact", "afterwards, compact the history of all keys")
    .option("--auto-defrag", "afterwards, defragment the endpoints")
    .addHelpText("after", HELP);
  return command.action(async () => {
    const flags = command.optsWithGlobals<PerfFlags>();
    const { prefix, duration = 60_000 } = flags;
    const load = LOADS.find(({ names }) => names.includes(flags.load));
    if (load === undefined) throw new UsageError(`unknown load option ${flags.load}; use s, m, l or xl`);
    if (prefix === "") throw new UsageError("--prefix is empty, but all keys with it are deleted afterwards");
    if (duration < 1_000) throw new UsageError("--duration must be at least 1s");
    const measured = await measure(flags, load, duration / 1000);
    const failure = await orFailure(cleanUp(flags));
    if (flags.autoDefrag) await defragmentEach(flags, flags.endpoints);
    if (measured !== null) {
      const lines = verdictOn(measured, load.perSecond);
      console.log(lines.join("\n"));
      if (lines.at(-1) !== "PASS") process.exitCode = 1;
    }
    if (failure instanceof CommandFailed) {
      throw new CommandFailed(`cannot clean up: ${failure.message}\nHint: ${deletion(flags)}`);
    }
    if (measured === null) throw new CommandFailed("interrupted; the keys have been deleted");
  });
}

function deletion(flags: PerfFlags): string {
  return `delete the keys with: ${nextCommand(flags, "del", flags.prefix, ["--prefix"])}`;
}

/** Returns null if it was interrupted. */
async function measure(flags: PerfFlags, load: Load, seconds: number): Promise<Measured | null> {
  const { endpoints } = flags;
  const clients: Connection[] = [];
  const line = new StageLine(process.stderr);
  let timer: NodeJS.Timeout | undefined;
  let isInterrupted = false;
  const interrupt = (): void => {
    isInterrupted = true;
  };
  try {
    for (let i = 0; i < load.clients; i += 1) {
      const first = i % endpoints.length;
      clients.push(
        await connectionOf(flags, { endpoints: [...endpoints.slice(first), ...endpoints.slice(0, first)] }),
      );
    }
    // Every client asks, so that connecting is not measured. The first one logs in for all.
    await refuseUsedPrefix(clients[0]!, flags);
    for (let i = 1; i < clients.length; i += CONNECTING) {
      await Promise.all(clients.slice(i, i + CONNECTING).map((client) => refuseUsedPrefix(client, flags)));
    }
    process.once("SIGINT", interrupt).once("SIGTERM", interrupt);
    const start = performance.now();
    const text = `${load.perSecond} writes/s for ${seconds} s`;
    const percent = (): number => Math.min(100, Math.floor((performance.now() - start) / (10 * seconds)));
    timer = setInterval(() => line.show({ text, percent: percent() }), SHOW_MS);
    const prefix = bytesOfText(flags.prefix);
    const writers = clients.map((client) => () => client.write(KVDefinition, methods.put, randomPut(prefix)));
    const measured = await applyLoad(writers, load.perSecond, (at) => at < seconds && !isInterrupted);
    return isInterrupted ? null : measured;
  } finally {
    process.off("SIGINT", interrupt).off("SIGTERM", interrupt);
    clearInterval(timer);
    line.end();
    for (const client of clients) client.close();
  }
}

function randomPut(prefix: Uint8Array): PutRequest {
  const key = new Uint8Array(prefix.length + KEY_BYTES);
  key.set(prefix);
  return PutRequest.fromPartial({ key: randomFillSync(key, prefix.length, RANDOM_BYTES), value: VALUE });
}

async function refuseUsedPrefix(client: Connection, flags: PerfFlags): Promise<void> {
  const request = RangeRequest.fromPartial({
    ...keyRange(flags.prefix, undefined, { prefix: true }),
    countOnly: true,
  });
  const { count } = await client.read(KVDefinition, methods.range, request);
  if (count === 0) return;
  throw new CommandFailed(`prefix "${flags.prefix}" has keys; use another --prefix, or ${deletion(flags)}`);
}

function cleanUp(flags: PerfFlags): Promise<void> {
  return withConnection(
    { ...flags, commandTimeout: Math.max(flags.commandTimeout, CLEANUP_MS) },
    async (to) => {
      const request = { ...keyRange(flags.prefix, undefined, { prefix: true }), prevKv: false };
      const { revision } = (await to.write(KVDefinition, methods.deleteRange, request)).header!;
      if (!flags.autoCompact) return;
      await to.write(KVDefinition, methods.compact, { revision, physical: true });
      console.log(`Compacted with revision ${revision}`);
    },
  );
}
