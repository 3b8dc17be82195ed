// The commands `lock` and `elect`.
import { Command } from "commander";
import { ClusterChanged, LockLost } from "../../../client/api/errors.js";
import { type QueueEntry, waitInQueue } from "../../../client/coordination/lock-queue.js";
import { NamedElection } from "../../../client/coordination/named-election.js";
import { getRequest } from "../../../client/store/requests.js";
import { KVDefinition, type RangeResponse } from "../../../transport/proto/gen/rpc.js";
import { CommandFailed, UsageError } from "../../failures.js";
import { integerFlag } from "../../format/go-numbers.js";
import { bytesOfText, textOfBytes } from "../../format/utf8.js";
import type { KvPrinter } from "../print/printer.js";
import { kvPrinter } from "../print/printers.js";
import { type Connection, fail } from "./connection.js";
import { runCommand } from "./run-command.js";
import { type ClientFlags, print, withConnection } from "./session.js";
import { storeOf } from "./store.js";

const ELECTION_TTL_SECONDS = 60;

const LOCK_HELP = `
Waits for the lock, then runs the command and exits with its status. Without a command, it prints the lock's key
and holds the lock until Ctrl-C. The command finds the key in the variable ETCD_LOCK_KEY and its revision in
ETCD_LOCK_REV. Its transactions can check that the key still exists, in case the lock is lost.
With --stop-on-loss, the command then gets SIGTERM, and SIGKILL after 5 seconds, and the exit status is 1.`;

const ELECT_HELP = `
Waits until this candidate leads, then prints its key and value. It leads until Ctrl-C.`;

/** A signal that is aborted by SIGINT and SIGTERM. A second one ends the program at once. */
function interruption(): AbortSignal {
  const controller = new AbortController();
  for (const name of ["SIGINT", "SIGTERM"] as const) {
    process.once(name, () => controller.abort(new CommandFailed("context canceled")));
  }
  return controller.signal;
}

function aborted(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve();
    signal.addEventListener("abort", () => resolve());
  });
}

/** Reads a key to print it. */
function read(to: Connection, key: Uint8Array): Promise<RangeResponse> {
  return to.read(KVDefinition, KVDefinition.methods.range, getRequest(key, {}, new Uint8Array(0)));
}

export function lock(): Command {
  const command = new Command("lock")
    .argument("[name]")
    .argument("[command...]")
    .usage("[options] <name> [-- command arg1 ...]")
    .option(
      "--ttl <seconds>",
      "time after which others get the lock if this program dies",
      integerFlag("--ttl"),
      10,
    )
    .option("--stop-on-loss", "stop the command and fail if the lock is lost")
    .addHelpText("after", LOCK_HELP);
  return command.action(async () => {
    const [name, ...program] = command.args;
    if (name === undefined) {
      throw new UsageError("lock takes a lock name argument and an optional command to execute");
    }
    const flags = command.optsWithGlobals<ClientFlags & { ttl: number; stopOnLoss?: boolean }>();
    if (flags.ttl < 1) throw new UsageError(`--ttl is ${flags.ttl}; use a whole number of seconds from 1`);
    const printer = await kvPrinter(flags.writeOut, flags.hex === true);
    await withConnection(flags, async (to) => {
      const signal = interruption();
      const options = { ttlSeconds: flags.ttl, signal };
      const entry = await waitInQueue(storeOf(to, flags), bytesOfText(name), "", options).catch(fail);
      if (program.length > 0) {
        await runLocked(entry, program, flags.stopOnLoss === true);
        return;
      }
      print(printer.get(await read(to, entry.key), false));
      await holdEntry(entry, signal, "session expired");
    });
  });
}

async function runLocked(entry: QueueEntry, program: readonly string[], stopsOnLoss: boolean): Promise<void> {
  const variables = { ETCD_LOCK_KEY: textOfBytes(entry.key), ETCD_LOCK_REV: String(entry.revision) };
  // Ctrl-C also reaches the command. The lock is kept until it has ended.
  process.on("SIGINT", () => {});
  const failure = await runCommand(program, variables, stopsOnLoss ? entry.signal : undefined);
  if (entry.signal.aborted && stopsOnLoss) {
    // There is nothing to release, and the cluster may be out of reach.
    const { message } = entry.signal.reason as Error;
    throw new CommandFailed(`the lock was lost while the command was running: ${message}`);
  }
  if (entry.signal.aborted) console.error("Warning: the lock was lost while the command was running");
  await entry.end().catch(fail);
  if (failure !== null) throw new CommandFailed(failure.text, failure.status);
}

/** Waits for SIGINT or SIGTERM, then releases the lock. `lost` is the error message if it is lost before that. */
async function holdEntry(entry: QueueEntry, signal: AbortSignal, lost: string): Promise<void> {
  await Promise.race([aborted(signal), aborted(entry.signal)]);
  if (!signal.aborted) {
    const reason = entry.signal.reason as Error;
    if (reason instanceof LockLost) throw new CommandFailed(`${textOfBytes(entry.key)} was deleted`);
    const { cause } = reason;
    throw new CommandFailed(cause instanceof ClusterChanged ? `${lost}: ${cause.message}` : lost);
  }
  await entry.end().catch(fail);
}

export function elect(): Command {
  const command = new Command("elect")
    .argument("[name]")
    .argument("[value]")
    .usage("[options] <name> [value]")
    .option("-l, --listen", "print each leader instead of becoming one")
    .allowExcessArguments()
    .addHelpText("after", ELECT_HELP);
  return command.action(async () => {
    const [name, value, ...surplus] = command.args;
    if (name === undefined || surplus.length > 0) {
      throw new UsageError("elect takes one election name argument and an optional proposal argument");
    }
    const flags = command.optsWithGlobals<ClientFlags & { listen?: boolean }>();
    const printer = await kvPrinter(flags.writeOut, flags.hex === true);
    if (flags.listen && value !== undefined) throw new UsageError("proposal given but -l is set");
    if (!flags.listen && value === undefined) throw new UsageError("no proposal argument but -l not set");
    await withConnection(flags, async (to) => {
      const store = storeOf(to, flags);
      const signal = interruption();
      if (value === undefined) {
        await observe(new NamedElection(store, bytesOfText(name)), signal, printer);
        return;
      }
      const options = { ttlSeconds: ELECTION_TTL_SECONDS, signal };
      const entry = await waitInQueue(store, bytesOfText(name), bytesOfText(value), options).catch(fail);
      print(printer.get(await read(to, entry.key), false));
      await holdEntry(entry, signal, "elect: session expired");
    });
  });
}

async function observe(election: NamedElection, signal: AbortSignal, printer: KvPrinter): Promise<void> {
  try {
    for await (const { keyBytes, valueBytes, ...leader } of election.observe({ signal })) {
      const { createRevision, modRevision, version, lease } = leader;
      const kv = { key: keyBytes, value: valueBytes, createRevision, modRevision, version, lease };
      print(printer.get({ header: undefined, kvs: [kv], more: false, count: 0 }, false));
    }
  } catch (error) {
    if (!signal.aborted) fail(error);
  }
}
