// `put`, `get`, `del` and `compaction`: each sends one request and prints the response.
import { once } from "node:events";
import { Command } from "commander";
import { KVDefinition, type RangeRequest, RangeResponse } from "../../../transport/proto/gen/rpc.js";
import { UsageError } from "../../failures.js";
import { nearestSafe, parseInteger } from "../../format/go-numbers.js";
import type { Output } from "../print/printer.js";
import { kvPrinter } from "../print/printers.js";
import { delCommand, getCommand, putCommand } from "./request-commands.js";
import {
  type DelFlags,
  delRequest,
  type GetFlags,
  getRequest,
  type PutFlags,
  putRequest,
} from "./requests.js";
import { type ClientFlags, print, withConnection } from "./session.js";
import { readAll } from "./standard-input.js";
import { loginOf } from "./user-flags.js";

const { methods } = KVDefinition;

export function put(): Command {
  const command = putCommand();
  return command.action(async () => {
    const flags = command.optsWithGlobals<ClientFlags & PutFlags>();
    const printer = await kvPrinter(flags.writeOut, flags.hex === true);
    const needsInput = command.args.length === 1 && !flags.ignoreValue;
    // A password comes before the value, which ends the input.
    await loginOf(flags);
    const input = needsInput ? await readAll(process.stdin) : new Uint8Array(0);
    const request = putRequest(command.args, flags, () => input);
    const response = await withConnection(flags, (to) => to.write(KVDefinition, methods.put, request));
    print(printer.put(response));
  });
}

export function get(): Command {
  const command = getCommand();
  return command.action(async () => {
    const flags = command.optsWithGlobals<ClientFlags & GetFlags & { stream?: boolean }>();
    const request = getRequest(command.args, flags);
    if (flags.countOnly && flags.writeOut !== "fields") {
      throw new UsageError("--count-only is only for `--write-out=fields`");
    }
    if (flags.printValueOnly && flags.writeOut !== "simple") {
      throw new UsageError("print-value-only is only for `--write-out=simple`");
    }
    const printer = await kvPrinter(flags.writeOut, flags.hex === true);
    const outputOf = (response: RangeResponse): Output =>
      printer.get(response, flags.printValueOnly === true);
    if (flags.stream) return printStream(flags, request, outputOf);
    print(outputOf(await withConnection(flags, (to) => to.read(KVDefinition, methods.range, request))));
  });
}

/** Only the simple format can be printed piece by piece. The others begin with the header, which arrives last. */
async function printStream(
  flags: ClientFlags,
  request: RangeRequest,
  outputOf: (response: RangeResponse) => Output,
): Promise<void> {
  const pieces: RangeResponse[] = [];
  await withConnection(flags, (to) =>
    to.stream(KVDefinition, methods.rangeStream, request, "each", async ({ rangeResponse }) => {
      const piece = rangeResponse ?? RangeResponse.create();
      if (flags.writeOut === "simple") print(outputOf(piece));
      else pieces.push(piece);
      if (process.stdout.writableNeedDrain) await once(process.stdout, "drain");
    }),
  );
  const last = pieces.at(-1);
  if (last !== undefined) print(outputOf({ ...last, kvs: pieces.flatMap(({ kvs }) => kvs) }));
}

export function del(): Command {
  const command = delCommand();
  return command.action(async () => {
    const flags = command.optsWithGlobals<ClientFlags & DelFlags>();
    const printer = await kvPrinter(flags.writeOut, flags.hex === true);
    const request = delRequest(command.args, flags);
    const response = await withConnection(flags, (to) =>
      to.write(KVDefinition, methods.deleteRange, request),
    );
    print(printer.del(response));
  });
}

export function compaction(): Command {
  const command = new Command("compaction")
    .argument("[revision]")
    .usage("[options] <revision>")
    .option("--physical", "wait until the old revisions are deleted")
    .allowExcessArguments();
  return command.action(async () => {
    const [text] = command.args;
    if (text === undefined || command.args.length > 1) {
      throw new UsageError("compaction command needs 1 argument");
    }
    const parsed = parseInteger(text, 10);
    if ("fault" in parsed) throw new UsageError(parsed.fault);
    const flags = command.optsWithGlobals<ClientFlags & { physical?: boolean }>();
    const request = { revision: nearestSafe(parsed.value), physical: flags.physical === true };
    await withConnection(flags, (to) => to.write(KVDefinition, methods.compact, request));
    print([`compacted revision ${parsed.value}\n`]);
  });
}
