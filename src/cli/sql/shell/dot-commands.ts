// The shell's commands that are not SQL. A new one is an entry of `COMMANDS`.

import { printableLine } from "../../../base/printable.js";
import { unquoted } from "../../../database/engine/sql-text.js";
import { ShellError } from "./answers.js";
import type { ImportHost } from "./csv/import.js";
import { dumpOf } from "./dump.js";
import { asCsv, asInserts, asJson, asTable, type Format } from "./formats.js";
import { terminated } from "./literals.js";
import { schemaOf } from "./schema.js";
import type { Read } from "./table-rows.js";

/** What a command can do with the shell. */
export interface CommandHost extends ImportHost {
  readonly read: Read;
  print(lines: Iterable<string>): Promise<void>;
  inSnapshot(work: () => Promise<void>): Promise<void>;
  setFormat(format: Format): void;
  quit(): void;
}

interface DotCommand {
  readonly name: string;
  /** Empty if it takes no arguments. */
  readonly usage: string;
  readonly description: string;
  readonly writes?: true;
  run(host: CommandHost, args: readonly string[]): Promise<void> | void;
}

const FORMATS = new Map(Object.entries({ table: asTable, json: asJson, csv: asCsv }));
const WORD = /(?:"[^"]*")+|(?:'[^']*')+|\S+/g;

function warn(text: string): void {
  console.error(`Warning: ${printableLine(text)}`);
}

const COMMANDS: readonly DotCommand[] = [
  {
    name: ".tables",
    usage: "",
    description: "lists the tables and views",
    async run({ read, print }) {
      const objects = (await schemaOf(read, [])).filter(({ type }) => type === "table" || type === "view");
      await print(objects.map(({ name }) => printableLine(name)).sort());
    },
  },
  {
    name: ".schema",
    usage: "[TABLE...]",
    description: "prints the CREATE statements",
    run: async ({ read, print }, names) =>
      print((await schemaOf(read, names)).map(({ sql }) => terminated(sql))),
  },
  {
    name: ".dump",
    usage: "[TABLE...]",
    description: "prints the schema and the rows as SQL, from one snapshot",
    run: ({ read, print, inSnapshot }, names) =>
      inSnapshot(async () => {
        for await (const statements of dumpOf(read, names, warn)) await print(statements);
      }),
  },
  {
    name: ".import",
    usage: "FILE TABLE",
    description: "imports a CSV file in one transaction; without arguments, lists its options",
    writes: true,
    run: async (host, args) => (await import("./csv/import.js")).importCsv(host, args),
  },
  {
    name: ".mode",
    usage: "MODE",
    description: "prints rows as: table, json, csv, or insert TABLE",
    run({ setFormat }, args) {
      const format =
        args[0] === "insert" && args.length === 2 ? asInserts(args[1]!) : FORMATS.get(args.join(" "));
      if (format === undefined)
        throw new ShellError(".mode takes table, json, csv, or insert with the name of a table");
      setFormat(format);
    },
  },
  {
    name: ".help",
    usage: "",
    description: "prints this list",
    run: ({ print }) => print([DOT_COMMANDS_HELP]),
  },
  {
    name: ".quit",
    usage: "",
    description: "exits the shell, as do .exit and Ctrl-D",
    run: ({ quit }) => quit(),
  },
];

export const DOT_COMMANDS_HELP: string = COMMANDS.map(
  ({ name, usage, description }) => `  ${`${name} ${usage}`.padEnd(20)}${description}`,
).join("\n");

export function isWritingCommand(line: string): boolean {
  return COMMANDS.some(({ name, writes }) => writes && name === line.match(WORD)![0]);
}

/** Throws a `ShellError`. */
export async function runDotCommand(host: CommandHost, line: string): Promise<void> {
  const [name, ...args] = line.replace(/;$/, "").match(WORD)!.map(unquoted);
  const command = COMMANDS.find((one) => one.name === (name === ".exit" ? ".quit" : name));
  if (command === undefined) throw new ShellError(`there is no command ${name}: .help lists them`);
  if (command.usage === "" && args.length > 0) throw new ShellError(`${name} takes no arguments`);
  await command.run(host, args);
}
