// The command `watch`.
import { Command } from "commander";
import { Compacted, Refused } from "../../../client/api/errors.js";
import type { RemoteStore } from "../../../client/store/remote-store.js";
import { GrpcCode } from "../../../transport/grpc/codes.js";
import { CommandFailed, UsageError } from "../../failures.js";
import { withoutBooleanValues } from "../../format/boolean-flags.js";
import { integerFlag } from "../../format/go-numbers.js";
import { quote } from "../../format/go-quote.js";
import { bytesOfText } from "../../format/utf8.js";
import { typeText, type WatchPrinter, watchPrinter } from "../print/watch-printer.js";
import { fail } from "./connection.js";
import { type KeyFlags, type KeyRange, keyRange } from "./key-ranges.js";
import { runCommand } from "./run-command.js";
import { type ClientFlags, print, withConnection } from "./session.js";
import { lineReader } from "./standard-input.js";
import { storeOf } from "./store.js";
import { splitWords } from "./txn-grammar.js";

interface WatchFlags extends KeyFlags {
  readonly rev: number;
  readonly prevKv?: boolean;
  readonly progressNotify?: boolean;
  readonly interactive?: boolean;
}

interface WatchPlan {
  readonly span: KeyRange;
  readonly flags: WatchFlags;
  /** The command to run for each event; empty if there is none. */
  readonly command: readonly string[];
}

/** The exit status of a program that SIGTERM has ended, as shells report it. */
const TERMINATED = 143;
const COMPACTED = "etcdserver: mvcc: required revision has been compacted";
const DENIED = "rpc error: code = PermissionDenied desc = etcdserver: permission denied";

const WATCH_HELP = `
The command runs once for each change. It finds the change in the variables ETCD_WATCH_EVENT_TYPE ("PUT" or
"DELETE"), ETCD_WATCH_KEY and ETCD_WATCH_VALUE, each in double quotes, and ETCD_WATCH_REVISION.`;

function watchCommand(): Command {
  return new Command("watch")
    .argument("[key]")
    .argument("[range_end]")
    .usage("[options] <key or prefix> [range_end] [-- command arg1 ...]")
    .option("-i, --interactive", "read several watches from standard input, such as `watch --prefix a`")
    .option("--prefix", "watch all keys with this prefix")
    .option("--prev-kv", "also print what each key was before the change")
    .option("--progress-notify", "print the current revision from time to time when nothing changes")
    .option(
      "--rev <revision>",
      "the first revision to print; past revisions are replayed",
      integerFlag("--rev"),
      0,
    )
    .allowExcessArguments()
    .addHelpText("after", WATCH_HELP);
}

/** `words` are all arguments. The command to run follows `--`. */
function planOf(watch: Command, words: readonly string[]): WatchPlan {
  const at = words.indexOf("--");
  const command = at < 0 ? [] : words.slice(at + 1);
  if (at >= 0 && command.length === 0) {
    throw new UsageError("bad number of arguments (found separator --, but no commands)");
  }
  const [key, rangeEnd, ...surplus] = watch.args.slice(0, watch.args.length - command.length);
  if (key === undefined) throw new UsageError("bad number of arguments");
  if (surplus.length > 0) {
    throw new UsageError("bad number of arguments; put -- before a command to run for each change");
  }
  const flags = watch.opts<WatchFlags>();
  if (flags.prefix && rangeEnd !== undefined) {
    throw new UsageError("`range_end` and `--prefix` are mutually exclusive");
  }
  if (flags.rev < 0) {
    throw new UsageError(`--rev is ${flags.rev}; use a revision from 1 on, or 0 to see only new changes`);
  }
  return { span: keyRange(key, rangeEnd, flags), flags, command };
}

export function watch(): Command {
  const command = watchCommand();
  return command.action(async () => {
    const flags = command.optsWithGlobals<ClientFlags & WatchFlags>();
    const printer = watchPrinter(flags.writeOut, flags.hex === true);
    const plan = flags.interactive ? null : planOf(command, process.argv);
    // A command that is running gets the signal first. The listener stays, so that no signal is lost between commands.
    process.once("SIGTERM", () => setImmediate(() => process.exit(TERMINATED)));
    await withConnection(flags, async (to) => {
      // The time in which a server must take the watch begins only then.
      await to.calls.connect().catch(fail);
      const store = storeOf(to, flags);
      await (plan === null ? printWatches(store, printer) : printWatch(store, plan, printer));
    });
  });
}

/** Reads lines such as `watch --prefix a` and `progress`. The watches run at the same time. */
async function printWatches(store: RemoteStore, printer: WatchPrinter): Promise<void> {
  const lines = lineReader(process.stdin);
  let isOver = false;
  // If a watch fails, the others continue. At the end of the input, all of them are closed.
  const tell = (error: unknown): void => {
    if (!isOver) console.error(`Error: ${(error as Error).message}`);
  };
  for (let line = await lines.next(); line !== null; line = await lines.next()) {
    const words = splitWords(line);
    if (words[0] === "progress" && words.length === 1) {
      store.parts.watches.requestProgress();
      continue;
    }
    const plan = planOfLine(words);
    if (typeof plan === "string") console.error(`Invalid command ${line} (${plan})`);
    else void printWatch(store, plan, printer).catch(tell);
  }
  isOver = true;
  throw new CommandFailed("error reading watch request line: EOF", 2);
}

/** Returns an error message if the line is not valid. */
function planOfLine(words: readonly string[]): WatchPlan | string {
  if (words[0] !== "watch") return "only support watch";
  if (words.length === 1) return "command type or key is not provided";
  const command = watchCommand()
    .exitOverride()
    .configureOutput({ writeErr: () => {}, writeOut: () => {} });
  try {
    command.parse(withoutBooleanValues(command, words.slice(1)), { from: "user" });
    return { ...planOf(command, words), flags: { ...command.opts<WatchFlags>(), progressNotify: true } };
  } catch (error) {
    return (error as Error).message;
  }
}

async function printWatch(
  store: RemoteStore,
  { span, flags, command }: WatchPlan,
  printer: WatchPrinter,
): Promise<void> {
  const options = {
    startRevision: flags.rev > 0 ? flags.rev : undefined,
    prevKv: flags.prevKv,
    progress: flags.progressNotify,
  };
  try {
    for await (const response of store.watchSpan(span, options).responses()) {
      const revision = response.header?.revision ?? 0;
      if (response.events.length > 0) print(printer(response));
      else print([`progress notify: ${revision}\n`]);
      for (const event of command.length === 0 ? [] : response.events) {
        const failure = await runCommand(command, {
          ETCD_WATCH_REVISION: String(revision),
          ETCD_WATCH_EVENT_TYPE: `"${typeText(event)}"`,
          ETCD_WATCH_KEY: quote(event.kv!.key),
          ETCD_WATCH_VALUE: quote(event.kv!.value),
        });
        if (failure === null) continue;
        const words = command.map((word) => quote(bytesOfText(word))).join(" ");
        console.error(`command [${words}] error (${failure.text})`);
        process.exitCode = 1;
        return;
      }
    }
  } catch (error) {
    const reason = cancelReasonOf(error) ?? fail(error);
    console.error(`watch was canceled (${reason})`);
    throw new CommandFailed("watch is canceled by the server", 5);
  }
}

/** The reason as a server gives it for canceling a watch. Null for other errors, such as that of a login. */
function cancelReasonOf(error: unknown): string | null {
  if (error instanceof Compacted) return COMPACTED;
  if (!(error instanceof Refused)) return null;
  // Without --rev, the server has already denied the read that finds the first revision.
  if (error.grpcCode === GrpcCode.permissionDenied) return DENIED;
  return error.grpcCode === GrpcCode.unknown ? (error.cause as Error).message : null;
}
