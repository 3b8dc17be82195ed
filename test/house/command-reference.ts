// Writes the reference of the command line from the commands' own help.
import type { Command, Option } from "commander";
import { COMMANDS } from "../../src/cli/commands.js";
import { buildProgram, pathOf, programFlagsOf } from "../../src/cli/program.js";

export async function commandReference(): Promise<string[]> {
  const program = await buildProgram(COMMANDS.map(({ name }) => name));
  const link = (command: Command): string => `[\`${command.name()}\`](#synod-${command.name()})`;
  return [
    "# Commands",
    "`synod COMMAND --help` prints the same. See also the [exit statuses](etcd-server/reference.md#exit-statuses), and the\n" +
      "[differences from etcdctl](etcd-server/differences.md#missing).",
    table(
      ["command", "what it does"],
      program.commands.map((command) => [link(command), prose(command.description())]),
    ),
    "## Global flags",
    "These apply to every command whose section does not say otherwise. Flags without a value also accept `=true` and `=false`.",
    ...flagTables(program),
    ...program.commands.flatMap((command) => sectionOf(command, "##")),
  ];
}

function sectionOf(command: Command, level: string): string[] {
  const path = pathOf(command);
  const described = command.registeredArguments.filter(({ description }) => description !== "");
  return [
    `${level} ${path}`,
    `${prose(command.description())}.${globalFlagsNote(command)}`,
    `\`\`\`text\n${path} ${command.usage()}\n\`\`\``,
    table(
      ["argument", "meaning"],
      described.map((one) => [`\`${one.name()}\``, prose(one.description)]),
    ),
    notesOf(command),
    ...flagTables(command),
    ...command.commands.flatMap((below) => sectionOf(below, "###")),
  ].filter((part) => part !== "");
}

function globalFlagsNote(command: Command): string {
  const flags = programFlagsOf(command).map(({ long }) => `\`${long}\``);
  if (flags.includes("`--endpoints`")) return "";
  return flags.length === 0
    ? " It takes no global flags."
    : ` Of the global flags, it takes only ${flags.join(", ")}.`;
}

function flagTables(command: Command): string[] {
  const flags = command.options.filter(({ hidden }) => !hidden);
  const headings = [...new Set(flags.map(({ helpGroupHeading }) => helpGroupHeading))];
  const rowOf = (flag: Option): string[] => {
    const text = command
      .createHelp()
      .optionDescription(flag)
      .replace(/ \(default: ""\)/, "");
    return [`\`${flag.flags}\``, prose(text)];
  };
  return headings.flatMap((heading) => [
    ...(heading === undefined ? [] : [`### ${heading.replace(/:$/, "")}`]),
    table(["flag", "meaning"], flags.filter((flag) => flag.helpGroupHeading === heading).map(rowOf)),
  ]);
}

/** What the help has after the flags. Indented lines keep their layout. */
function notesOf(command: Command): string {
  const written: string[] = [];
  command.configureOutput({ writeOut: (text) => written.push(text) }).outputHelp();
  return written
    .join("")
    .slice(command.helpInformation().length)
    .split(/((?:^ .*\n+)+)/m)
    .map((part, i) => (i % 2 === 0 ? prose(part.trim()) : `\`\`\`text\n${part.trimEnd()}\n\`\`\``))
    .filter((part) => part !== "")
    .join("\n\n");
}

/** Marks flags and variables as code, and escapes what Markdown would misread. */
function prose(text: string): string {
  const code = /(`[^`]*`|(?<![\w-])--[a-z][\w-]*|\b(?:SYNOD|ETCD)_\w+)/;
  return text
    .split(code)
    .map((part, i) =>
      i % 2 === 0 ? part.replace(/[<*_~]/g, "\\$&") : part.startsWith("`") ? part : `\`${part}\``,
    )
    .join("");
}

/** Empty if there are no rows. */
function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]): string =>
    `| ${cells.map((cell) => cell.replaceAll("|", "\\|")).join(" | ")} |`;
  return rows.length === 0
    ? ""
    : [line(head), `|${"---|".repeat(head.length)}`, ...rows.map(line)].join("\n");
}
