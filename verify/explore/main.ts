// `npm run explore`: checks every interleaving of small configurations of the real core, and prints a line for each
// configuration. Exit status 1 if an invariant is violated, with a shortest counterexample, and 2 for wrong usage.
import { Command, CommanderError } from "commander";
import { UsageError } from "../../src/cli/failures.js";
import {
  CONFIGURATIONS,
  type Configuration,
  READ_CONFIGURATIONS,
  SMALL_CONFIGURATIONS,
} from "./configurations.js";
import { explore } from "./search.js";

const KNOWN = [...CONFIGURATIONS, ...SMALL_CONFIGURATIONS, ...READ_CONFIGURATIONS];

const HELP = `
Configurations:
${KNOWN.map(({ name, what }) => `  ${name.padEnd(30)}${what}`).join("\n")}
  ${"all".padEnd(30)}the first three in turn

Every action executes the production code; the invariants are checked after each one.`;

function chosenConfigurations(name: string): readonly Configuration[] {
  if (name === "all") return CONFIGURATIONS;
  const found = KNOWN.find((configuration) => configuration.name === name);
  if (found === undefined) {
    throw new UsageError(
      `unknown configuration ${name}; choose one of ${KNOWN.map((k) => k.name).join(", ")} or all`,
    );
  }
  return [found];
}

/** Returns whether all states satisfy the invariants. */
function run({ name, space }: Configuration, isQuiet: boolean): boolean {
  const startedAt = performance.now();
  const seconds = (): number => (performance.now() - startedAt) / 1000;
  let peak = 0;
  const result = explore(space(), {
    onLevel: (states, depth) => {
      peak = Math.max(peak, process.memoryUsage().rss);
      if (!isQuiet)
        process.stderr.write(`\r${name}: depth ${depth}, ${states} states, ${seconds().toFixed(0)} s`);
    },
  });
  if (!isQuiet) process.stderr.write("\n");
  const took = seconds();
  const rate = Math.round(result.states / took);
  const figures = `${result.states} states, depth ${result.depth}, ${took.toFixed(1)} s, ${rate} states/s`;
  console.log(`${name}: ${figures}, ${Math.round(peak / 2 ** 20)} MB`);
  if (result.counterExample === null) return true;
  const { what, lines } = result.counterExample;
  console.log(`broken: ${what}`);
  for (const [at, line] of lines.entries()) console.log(`${String(at + 1).padStart(4)}  ${line}`);
  return false;
}

function main(args: readonly string[]): number {
  const command = new Command("explore")
    .description("Explores every interleaving of small configurations of the core")
    .usage("[options]")
    .option("--config <name>", "configuration to explore", "all")
    .option("--quiet", "do not show progress on standard error", !process.stderr.isTTY)
    .addHelpText("after", HELP)
    .allowExcessArguments(false)
    .exitOverride()
    .configureOutput({ outputError: () => {} });
  try {
    command.parse(args, { from: "user" });
    const { config, quiet } = command.opts<{ config: string; quiet: boolean }>();
    for (const configuration of chosenConfigurations(config)) if (!run(configuration, quiet)) return 1;
    return 0;
  } catch (error) {
    if (error instanceof CommanderError && error.exitCode === 0) return 0;
    if (!(error instanceof CommanderError || error instanceof UsageError)) throw error;
    console.error(`explore: ${error.message.replace(/^error: /, "")}`);
    return 2;
  }
}

process.exitCode = main(process.argv.slice(2));
