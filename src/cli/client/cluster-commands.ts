// `endpoint status|health|hashkv`: what the servers report about themselves.
import { Command } from "commander";
import { ClusterDefinition, KVDefinition, MaintenanceDefinition } from "../../transport/proto/gen/rpc.js";
import { CommandFailed } from "../failures.js";
import type { EndpointHash, EndpointHealth, EndpointStatus } from "../print/printer.js";
import { clusterPrinter } from "../print/printers.js";
import { integerFlag } from "./request-commands.js";
import { getRequest } from "./requests.js";
import { type ClientFlags, print, withConnection } from "./session.js";

interface EndpointFlags extends ClientFlags {
  readonly cluster?: boolean;
}

export function endpoint(): Command {
  return new Command("endpoint")
    .usage("<subcommand> [options]")
    .addCommand(endpointStatus())
    .addCommand(endpointHealth())
    .addCommand(endpointHashKv());
}

const CLUSTER_FLAG = ["--cluster", "use the endpoints of all cluster members"] as const;

function endpointStatus(): Command {
  const command = new Command("status")
    .description("Shows the status of each endpoint in --endpoints")
    .option(...CLUSTER_FLAG)
    .allowExcessArguments();
  return command.action(async () => {
    const flags = command.optsWithGlobals<EndpointFlags>();
    const list = await askEach<EndpointStatus>(flags, "status", async (endpoint) => ({
      endpoint,
      status: await statusOf(flags, endpoint),
    }));
    print((await clusterPrinter(flags.writeOut)).endpointStatus(list));
  });
}

/** Asks one endpoint after the other. For those that do not answer, it prints the reason and sets the exit status. */
async function askEach<Answer>(
  flags: EndpointFlags,
  what: string,
  ask: (endpoint: string) => Promise<Answer>,
): Promise<Answer[]> {
  const answers: Answer[] = [];
  for (const endpoint of await endpointsOf(flags)) {
    try {
      answers.push(await ask(endpoint));
    } catch (error) {
      if (!(error instanceof CommandFailed)) throw error;
      print([`Failed to get the ${what} of endpoint ${endpoint} (${error.message})\n`], process.stderr);
      process.exitCode = 1;
    }
  }
  return answers;
}

function statusOf(flags: ClientFlags, endpoint: string): Promise<EndpointStatus["status"]> {
  const { methods } = MaintenanceDefinition;
  return withConnection(flags, (to) => to.read(MaintenanceDefinition, methods.status, {}), [endpoint]);
}

const HASH_HELP = `
Members with the same keys and history have the same hash. If there are writes meanwhile, use --rev, so that all
members hash the same revisions.`;

function endpointHashKv(): Command {
  const command = new Command("hashkv")
    .description("Prints a hash of the keys and their history for each endpoint in --endpoints")
    .option(...CLUSTER_FLAG)
    .option(
      "--rev <revision>",
      "the last revision to hash (default: the newest one)",
      integerFlag("--rev"),
      0,
    )
    .addHelpText("after", HASH_HELP)
    .allowExcessArguments();
  return command.action(async () => {
    const flags = command.optsWithGlobals<EndpointFlags & { rev: number }>();
    const { methods } = MaintenanceDefinition;
    const request = { revision: flags.rev };
    const list = await askEach<EndpointHash>(flags, "hash", async (endpoint) => ({
      endpoint,
      hash: await withConnection(flags, (to) => to.read(MaintenanceDefinition, methods.hashKV, request), [
        endpoint,
      ]),
    }));
    print((await clusterPrinter(flags.writeOut)).endpointHash(list));
  });
}

function endpointHealth(): Command {
  const command = new Command("health")
    .description("Checks whether each endpoint in --endpoints is healthy")
    .option(...CLUSTER_FLAG)
    .allowExcessArguments();
  return command.action(async () => {
    const flags = command.optsWithGlobals<EndpointFlags>();
    const endpoints = await endpointsOf(flags);
    const list = await Promise.all(endpoints.map((endpoint) => healthOf(flags, endpoint)));
    // As in etcdctl 3.4, the simple format goes to standard error.
    const to = flags.writeOut === "simple" ? process.stderr : process.stdout;
    print((await clusterPrinter(flags.writeOut)).endpointHealth(list), to);
    if (list.some((one) => !one.isHealthy)) throw new CommandFailed("unhealthy cluster");
  });
}

/** An endpoint is healthy if it answers a linearizable read, with any result. */
async function healthOf(flags: ClientFlags, endpoint: string): Promise<EndpointHealth> {
  const request = getRequest(["health"], { rev: 0, limit: 0, sortBy: "", order: "", consistency: "l" });
  const start = process.hrtime.bigint();
  const error = await withConnection(
    flags,
    (to) => to.read(KVDefinition, KVDefinition.methods.range, request).then(() => "", failureText),
    [endpoint],
  );
  return { endpoint, isHealthy: error === "", took: process.hrtime.bigint() - start, error };
}

function failureText(error: unknown): string {
  if (error instanceof CommandFailed) return error.message;
  throw error;
}

async function endpointsOf(flags: EndpointFlags): Promise<readonly string[]> {
  if (!flags.cluster) return flags.endpoints;
  const { methods } = ClusterDefinition;
  const request = { linearizable: true };
  const response = await withConnection(flags, (to) =>
    to.read(ClusterDefinition, methods.memberList, request).catch((error: unknown) => {
      throw new CommandFailed(`failed to fetch endpoints from cluster member list: ${failureText(error)}`);
    }),
  );
  return response.members.flatMap((member) => member.clientURLs);
}
