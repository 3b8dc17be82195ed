// `limits`: shows or changes the limits of the cluster, such as its quota.
import { Command } from "commander";
import { type Limit, LimitsDefinition, type LimitsResponse } from "../../../transport/proto/gen/limits.js";
import { UsageError } from "../../failures.js";
import { renderTable } from "../../format/text-table.js";
import { type ClientFlags, print, withConnection } from "./session.js";

const HELP = `
Each limit is named after its synod serve flag, such as quota-backend-bytes. The smallest value among the members
applies, unless the limit is set with this command.`;

export function limits(): Command {
  const show = new Command("show").description("Shows the limits, and how much of the quota is used");
  const set = new Command("set")
    .description("Sets a limit, overriding the members' flags")
    .argument("<name>")
    .argument("<value>", "0 turns the limit off");
  const reset = new Command("reset")
    .description("Resets a limit to the value from the members' flags")
    .argument("<name>");
  show.action(async () => {
    const flags = show.optsWithGlobals<ClientFlags>();
    const { get } = LimitsDefinition.methods;
    printLimits(flags, await withConnection(flags, (to) => to.read(LimitsDefinition, get, {})));
  });
  set.action((name: string, value: string) => change(set, name, wholeNumberOf(value)));
  reset.action((name: string) => change(reset, name, undefined));
  return new Command("limits").addHelpText("after", HELP).addCommand(show).addCommand(set).addCommand(reset);
}

async function change(command: Command, name: string, value: bigint | undefined): Promise<void> {
  const flags = command.optsWithGlobals<ClientFlags>();
  const method = LimitsDefinition.methods.change;
  printLimits(
    flags,
    await withConnection(flags, (to) => to.write(LimitsDefinition, method, { name, value })),
  );
}

function wholeNumberOf(text: string): bigint {
  if (/^\d+$/.test(text) && Number.isSafeInteger(Number(text))) return BigInt(text);
  throw new UsageError(`${JSON.stringify(text)} is not a valid limit; use a whole number, or 0 for no limit`);
}

function printLimits({ writeOut }: ClientFlags, response: LimitsResponse): void {
  const rows = response.limits.map((limit) => {
    const used = limit.name === "quota-backend-bytes" && limit.value > 0 ? response.liveBytes : undefined;
    const share = used === undefined ? "" : `${used} (${Math.floor((100 * used) / limit.value)} %)`;
    return [limit.name, String(limit.value || "off"), sourceOf(limit), share] as const;
  });
  if (writeOut === "json") print([`${JSON.stringify(response)}\n`]);
  else if (writeOut === "table") print([renderTable(["limit", "value", "source", "used"], rows)]);
  else
    print(
      rows.map(
        ([name, value, source, used]) => `${name}: ${value} (${source})${used && `, used: ${used}`}\n`,
      ),
    );
}

function sourceOf({ isOverridden, flags }: Limit): string {
  const given = `flags: ${flags.map(({ member, value }) => `${member}=${value}`).join(" ")}`;
  if (flags.length === 0) return isOverridden ? "set by command" : "default";
  return isOverridden ? `set by command; ${given}` : given;
}
