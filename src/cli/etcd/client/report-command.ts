// The form of the subcommands of `auth`, `user`, `role` and `alarm`: a few arguments, one connection, one report.
import { Command } from "commander";
import { UsageError } from "../../failures.js";
import { type Report, reportPrinter } from "../print/report-printer.js";
import type { Connection } from "./connection.js";
import { type ClientFlags, print, withConnection } from "./session.js";

export interface Form {
  readonly name: string;
  readonly description: string;
  /** The arguments, such as `<role> <key> [endkey]`. */
  readonly usage?: string;
  /** etcdctl's message for a wrong number of them. */
  readonly otherwise: string;
  /** Default: true. */
  readonly hasFields?: boolean;
}

/** Sends the requests. Returns null if it has printed the result itself. */
export type Send = (to: Connection) => Promise<Report | null>;

/** `prepare` checks the arguments and asks for what is missing, before there is a connection. */
export function reportCommand<Flags>(
  { name, description, usage = "", otherwise, hasFields }: Form,
  prepare: (args: readonly string[], flags: ClientFlags & Flags) => Send | Promise<Send>,
): Command {
  const command = new Command(name)
    .description(description)
    .usage(`[options] ${usage}`.trim())
    .allowExcessArguments();
  return command.action(async () => {
    const { args } = command;
    const [required, all] = [/</g, /[<[]/g].map((start) => usage.match(start)?.length ?? 0);
    if (args.length < required! || args.length > all!) throw new UsageError(otherwise);
    const flags = command.optsWithGlobals<ClientFlags & Flags & object>();
    const printer = reportPrinter(flags.writeOut, hasFields);
    const report = await withConnection(flags, await prepare(args, flags));
    if (report !== null) print(printer(report));
  });
}

/** The report of a change, whose response has only a header. */
export async function changed(
  response: Promise<Partial<Pick<Report, "header">>>,
  text: string,
): Promise<Report> {
  return { header: (await response).header, simple: [`${text}\n`] };
}

export function commandGroup(name: string, subcommands: readonly Command[]): Command {
  const group = new Command(name).usage("<subcommand> [options]");
  for (const each of subcommands) group.addCommand(each);
  return group;
}
