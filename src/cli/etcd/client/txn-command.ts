// The command `txn`: reads a transaction from standard input.
import { Command } from "commander";
import { KVDefinition } from "../../../transport/proto/gen/rpc.js";
import { UsageError } from "../../failures.js";
import { kvPrinter } from "../print/printers.js";
import { type ClientFlags, print, withConnection } from "./session.js";
import { lineReader } from "./standard-input.js";
import { readTxn } from "./txn-grammar.js";
import { loginOf } from "./user-flags.js";

const TXN_HELP = `
Reads three parts from standard input, each ended by an empty line: the comparisons, the requests to execute
if all of them are true, and the requests to execute otherwise. For example:

  value("key1") = "old"
  mod("key2") > "0"

  put key1 "new"

  get key1 --rev=5
  del key2 --prefix

You can compare value, version (or ver), create, mod and lease, with =, !=, < or >.`;

export function txn(): Command {
  const command = new Command("txn")
    .usage("[options]")
    .option("-i, --interactive", "prompt for each part")
    .allowExcessArguments()
    .addHelpText("after", TXN_HELP);
  return command.action(async () => {
    if (command.args.length > 0) throw new UsageError("txn command does not accept argument");
    const flags = command.optsWithGlobals<ClientFlags & { interactive?: boolean }>();
    const printer = await kvPrinter(flags.writeOut, flags.hex === true);
    // A password comes before the transaction.
    await loginOf(flags);
    const lines = lineReader(process.stdin);
    const prompt = (text: string): void => {
      if (flags.interactive) print([`${text}\n`]);
    };
    const request = await readTxn(lines.next, prompt).finally(lines.end);
    const response = await withConnection(flags, (to) =>
      to.write(KVDefinition, KVDefinition.methods.txn, request),
    );
    print(printer.txn(response));
  });
}
