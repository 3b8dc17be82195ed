// The flags of `put`, `get` and `del`, shared by the command line and the lines of a transaction.

import { Command } from "commander";
import { integerFlag } from "../../format/go-numbers.js";

export function putCommand(): Command {
  return new Command("put")
    .argument("[key]")
    .argument("[value]", "read from standard input if omitted")
    .usage("[options] <key> <value> (<value> can also be given from stdin)")
    .option("--ignore-lease", "updates the key using its current lease")
    .option("--ignore-value", "updates the key using its current value")
    .option("--lease <id>", "lease ID (in hexadecimal) to attach to the key", "0")
    .option("--prev-kv", "return the previous key-value pair before modification")
    .allowExcessArguments();
}

export function getCommand(): Command {
  return new Command("get")
    .argument("[key]")
    .argument("[range_end]")
    .usage("[options] <key> [range_end]")
    .option("--consistency <level>", "Linearizable(l) or Serializable(s)", "l")
    .option("--count-only", "Get only the count")
    .option("--from-key", "Get keys that are greater than or equal to the given key using byte compare")
    .option("--keys-only", "Get only the keys")
    .option("--limit <count>", "Maximum number of results", integerFlag("--limit"), 0)
    .option(
      "--max-create-rev <revision>",
      "Get only keys that were created at this revision or before",
      integerFlag("--max-create-rev"),
    )
    .option(
      "--max-mod-rev <revision>",
      "Get only keys that were last modified at this revision or before",
      integerFlag("--max-mod-rev"),
    )
    .option(
      "--min-create-rev <revision>",
      "Get only keys that were created at this revision or later",
      integerFlag("--min-create-rev"),
    )
    .option(
      "--min-mod-rev <revision>",
      "Get only keys that were last modified at this revision or later",
      integerFlag("--min-mod-rev"),
    )
    .option("--order <order>", "Order of results; ASCEND or DESCEND (ASCEND by default)", "")
    .option("--prefix", "Get keys with matching prefix")
    .option("--print-value-only", 'Only write values when using the "simple" output format')
    .option("--rev <revision>", "Specify the kv revision", integerFlag("--rev"), 0)
    .option("--sort-by <target>", "Sort target; CREATE, KEY, MODIFY, VALUE, or VERSION", "")
    .option("--stream", 'Receive the keys in chunks, which the "simple" output format prints as they arrive')
    .allowExcessArguments();
}

export function delCommand(): Command {
  return new Command("del")
    .argument("[key]")
    .argument("[range_end]")
    .usage("[options] <key> [range_end]")
    .option("--from-key", "delete keys that are greater than or equal to the given key using byte compare")
    .option("--prefix", "delete keys with matching prefix")
    .option("--prev-kv", "return deleted key-value pairs")
    .option("--range", "has no effect; without it, etcdctl waits before it deletes a range")
    .allowExcessArguments();
}
