// The program `synod`: finds and runs the command, and turns errors into a message and exit status 1 or 2.
import { Command, CommanderError, type Option } from "commander";
import { COMMANDS, versionText } from "./commands.js";
import { addClientFlags, applyClientFlags } from "./etcd/client/session.js";
import { CommandFailed, explained, UsageError } from "./failures.js";
import { withoutBooleanValues } from "./format/boolean-flags.js";
import { CLIENT_SETTINGS, strayVariables } from "./variables.js";

const BY_PRODUCT = `
Where to start:
  a program that exists        run, volume, admin and snapshot
  the database                 sql, admin and snapshot
  objects and state machines   admin and snapshot
  the etcd server              serve or dev, and the client commands such as put and get, which take the options above
The manual begins at docs/README.md in the Synod package.`;

/** Loads the commands that `args` names. The others are only listed. */
export async function buildProgram(args: readonly string[]): Promise<Command> {
  const program = new Command("synod")
    .description(
      "Multi-Paxos for TypeScript: failover for any program, a replicated SQLite database, an etcd-compatible server, replicated objects, and a library for your own state machine",
    )
    .usage("<command> [options]")
    // The flags and arguments of other commands are not known without loading them.
    .configureHelp({ subcommandTerm: (command) => command.name() })
    .helpCommand(true)
    .addHelpText("after", BY_PRODUCT)
    .version(versionText(), "--version", "prints the version of synod");
  addClientFlags(program);
  for (const { name, description, load } of COMMANDS) {
    const command = args.includes(name) ? await load() : new Command(name);
    command.description(description);
    program.addCommand(command);
  }
  quieten(program);
  program.hook("preAction", async (_, command) => {
    // The SQL shell and `admin` are often used where a server's variables are set, and read none of the client's.
    if (!/^synod (?:serve|sql|run|volume|admin)\b/.test(pathOf(command))) warnOfMisspelledVariables();
    refuseOtherFlags(program, programFlagsOf(command));
    await applyClientFlags(program);
  });
  return program;
}

/** Those of the program's global flags that `command` accepts. */
export function programFlagsOf(command: Command): readonly Option[] {
  const [, first, second = ""] = pathOf(command).split(" ");
  const { programFlags = "all", clientCommands } = COMMANDS.find(({ name }) => name === first) ?? {};
  const { options } = rootOf(command);
  if (programFlags === "all" || clientCommands?.includes(second)) return options;
  return options.filter(({ long }) => programFlags.includes(long!));
}

function rootOf(command: Command): Command {
  return command.parent === null ? command : rootOf(command.parent);
}

class UnknownFlag extends UsageError {}

/** Rejects global flags that the command does not use, because commander accepts them with every command. */
function refuseOtherFlags(program: Command, taken: readonly Option[]): void {
  for (const option of program.options) {
    const isGiven = program.getOptionValueSource(option.attributeName()) === "cli";
    if (isGiven && !taken.includes(option)) throw new UnknownFlag(`unknown flag: ${option.long}`);
  }
}

/** Commander gives a flag to the program if both have it, but `serve --debug` is not the client's `--debug`. */
function leaveOwnFlagsTo(command: Command, program: Command): void {
  const taken = programFlagsOf(command);
  const isOwn = (flag: Option) =>
    !taken.includes(flag) && command.options.some(({ long }) => long === flag.long);
  Object.assign(program, { options: program.options.filter((flag) => !isOwn(flag)) });
}

/** Answers the scripts of `synod completion`. */
async function complete(words: readonly string[]): Promise<number> {
  const before = words.slice(0, -1);
  const command = commandOf(await buildProgram(before), before);
  const flags = new Set([...command.options, ...programFlagsOf(command)].filter(({ hidden }) => !hidden));
  const { candidatesFor } = await import("./completion.js");
  for (const line of candidatesFor(words, command, [...flags])) console.log(line);
  return 0;
}

/** Only warns about variables that resemble those of client commands, because a server's may be set too. */
function warnOfMisspelledVariables(): void {
  for (const { name, similar } of strayVariables(process.env, "SYNOD_", CLIENT_SETTINGS)) {
    if (similar !== null) console.error(`Warning: ${name} is not a known setting; did you mean ${similar}?`);
  }
}

/** Go's programs also accept `-name a`, which many command lines for etcd use. */
function withTwoDashes(program: Command, args: readonly string[]): readonly string[] {
  if (args[0] !== "serve") return args;
  const options = commandOf(program, args).options.map((option) => option.long);
  return args.map((arg) => (options.includes(`-${arg.replace(/=.*/s, "")}`) ? `-${arg}` : arg));
}

/** Makes commander throw errors, so that they are all printed in one place. */
function quieten(command: Command): void {
  command.exitOverride().configureOutput({ outputError: () => {} });
  for (const below of command.commands) quieten(below);
}

/** Returns the exit status. Errors have been printed to standard error. */
export async function runProgram(args: readonly string[]): Promise<number> {
  if (args[0] === "__complete") return complete(args.slice(1));
  const program = await buildProgram(args);
  leaveOwnFlagsTo(commandOf(program, args), program);
  try {
    const words = withTwoDashes(program, args);
    await program.parseAsync(withoutBooleanValues(commandOf(program, words), words), { from: "user" });
    return Number(process.exitCode ?? 0);
  } catch (error) {
    return report(program, args, explained(error));
  }
}

async function report(program: Command, args: readonly string[], error: unknown): Promise<number> {
  if (error instanceof CommandFailed) {
    console.error(`Error: ${error.message}`);
    return error.status;
  }
  if (error instanceof CommanderError && error.exitCode === 0) return 0;
  if (!(error instanceof UsageError) && !(error instanceof CommanderError)) throw error;
  const command = commandOf(program, args);
  // Commander has already printed the help for a command that lacks its subcommand.
  if (error instanceof CommanderError && error.code === "commander.help") return 2;
  const text =
    error instanceof CommanderError ? usageText(error, command) + listHint(error, args) : error.message;
  // Once it has its flags, `serve` logs its errors itself.
  if (command.name() === "serve" && (error instanceof CommanderError || error instanceof UnknownFlag)) {
    const { earlyLogFormat, isJsonLog } = await import("./daemon/log-output.js");
    if (isJsonLog(earlyLogFormat(command.opts().logFormat, process.env))) {
      const { logFailure } = await import("./daemon/logger.js");
      return logFailure(undefined, [], new UsageError(text));
    }
  }
  console.error(`Error: ${text}`);
  console.error(`Usage: ${pathOf(command)} ${command.usage()}`);
  return 2;
}

/** Rephrases commander's message like etcdctl's. */
function usageText(error: CommanderError, command: Command): string {
  if (error.code === "commander.excessArguments") {
    return `${command.name()} takes no arguments, but got "${command.args[0]}"`;
  }
  const group = command.commands.length > 0 ? command : (command.parent ?? command);
  // The value of a misspelled flag may be a password.
  return error.message
    .replace(/^error: /, "")
    .replace(/^(unknown option '[^=']*)=.*'/s, "$1'")
    .replace(/^unknown option '([^']*)'$/, (_, flag) => `unknown flag: ${flag}${flagHint(command, flag)}`)
    .replace(/^unknown option '([^']*)'/, "unknown flag: $1")
    .replace(/^unknown command '([^']*)'/, `unknown command "$1" for "${pathOf(group)}"`)
    .replace(/^option '(?:-\w, )?(--[\w-]+)[^']*' argument missing/, "flag needs an argument: $1")
    .replaceAll(/\n\s*/g, " ");
}

/** In `lock a ls -l`, the flag is taken for one of `lock`. */
function flagHint(command: Command, flag: string): string {
  if (command.options.some(({ long }) => long === `-${flag}`)) return ` (Did you mean -${flag}?)`;
  return command.usage().includes("[-- command") ? "; put -- before a command that has flags" : "";
}

/** In `--endpoints a:1, b:2`, the part after the space becomes a separate argument. */
function listHint(error: CommanderError, args: readonly string[]): string {
  const isStray = ["commander.excessArguments", "commander.unknownCommand"].includes(error.code);
  const isSplit = args.some((arg, i) => arg.endsWith(",") && i + 1 < args.length);
  return isStray && isSplit ? "; put quotes around a list that contains spaces" : "";
}

/** Returns the innermost command that the arguments name. */
function commandOf(program: Command, args: readonly string[]): Command {
  let command = program;
  for (const [i, arg] of args.entries()) {
    const isValue = program.options.some(
      ({ long, short, required }) => required && i > 0 && [long, short].includes(args[i - 1]),
    );
    if (isValue) continue;
    const below = command.commands.find((one) => one.name() === arg);
    if (below !== undefined) command = below;
  }
  return command;
}

export function pathOf(command: Command): string {
  return command.parent === null ? command.name() : `${pathOf(command.parent)} ${command.name()}`;
}
