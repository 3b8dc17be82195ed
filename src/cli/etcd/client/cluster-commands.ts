// `endpoint status|health|hashkv` and `defrag`: the commands that go to each of the endpoints.
import { Command, Option } from "commander";
import { HealthCheckResponse_ServingStatus, HealthDefinition } from "../../../transport/proto/gen/health.js";
import {
  KVDefinition,
  MaintenanceDefinition,
  type MemberListResponse,
} from "../../../transport/proto/gen/rpc.js";
import { CommandFailed, orFailure } from "../../failures.js";
import { formatDuration } from "../../format/go-duration.js";
import { integerFlag } from "../../format/go-numbers.js";
import { clusterNotes } from "../print/cluster-notes.js";
import type { EndpointHash, EndpointHealth, EndpointStatus } from "../print/printer.js";
import { clusterPrinter } from "../print/printers.js";
import type { Connection } from "./connection.js";
import { membersToShow } from "./member-list.js";
import { getRequest } from "./requests.js";
import { type ClientFlags, print, withConnection } from "./session.js";

interface EndpointFlags extends ClientFlags {
  readonly cluster?: boolean;
}

export function endpoint(): Command {
  return new Command("endpoint")
    .usage("<subcommand> [options]")
    .addOption(new Option(...CLUSTER_FLAG).hideHelp())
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
    const members = await clusterOf(flags);
    const list = await askEach<EndpointStatus>(endpointsOf(flags, members), "status", async (endpoint) => ({
      endpoint,
      status: await statusOf(flags, endpoint),
    }));
    print((await clusterPrinter(flags.writeOut)).endpointStatus(list));
    if (members !== null) print(clusterNotes(members, flags.writeOut, process.stdout.isTTY), process.stderr);
  });
}

/** Asks all endpoints at once. For those that do not answer, it prints the reason and sets the exit status. */
async function askEach<Answer>(
  endpoints: readonly string[],
  what: string,
  ask: (endpoint: string) => Promise<Answer>,
): Promise<Answer[]> {
  const outcomes = await Promise.all(endpoints.map((endpoint) => orFailure(ask(endpoint))));
  return outcomes.flatMap((outcome, i) => {
    if (!(outcome instanceof CommandFailed)) return [outcome];
    print([`Failed to get the ${what} of endpoint ${endpoints[i]} (${outcome.message})\n`], process.stderr);
    process.exitCode = 1;
    return [];
  });
}

/** Synod's own alarms are shown among the errors. */
async function statusOf(flags: ClientFlags, endpoint: string): Promise<EndpointStatus["status"]> {
  const { methods } = MaintenanceDefinition;
  const status = await withConnection(flags, (to) => to.read(MaintenanceDefinition, methods.status, {}), [
    endpoint,
  ]);
  return { ...status, errors: [...status.errors, ...status.alarms] };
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
    const endpoints = endpointsOf(flags, await clusterOf(flags));
    const list = await askEach<EndpointHash>(endpoints, "hash", async (endpoint) => ({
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
    const endpoints = endpointsOf(flags, await clusterOf(flags));
    const list = await Promise.all(endpoints.map((endpoint) => healthOf(flags, endpoint)));
    // As in etcdctl 3.4, the simple format goes to standard error.
    const to = flags.writeOut === "simple" ? process.stderr : process.stdout;
    print((await clusterPrinter(flags.writeOut)).endpointHealth(list), to);
    if (list.some((one) => !one.isHealthy)) throw new CommandFailed("unhealthy cluster");
  });
}

/**
 * An endpoint is healthy if it passes gRPC's health check and answers a linearizable read, with any result. A denial
 * counts as one, as in etcdctl.
 */
async function healthOf(flags: ClientFlags, endpoint: string): Promise<EndpointHealth> {
  const request = getRequest(["health"], { rev: 0, limit: 0, sortBy: "", order: "", consistency: "l" });
  const start = process.hrtime.bigint();
  const check = async (to: Connection): Promise<string> => {
    const error = await to
      .read(KVDefinition, KVDefinition.methods.range, request)
      .then(() => "", failureText);
    if (error !== "" && error !== "etcdserver: permission denied") return error;
    const { status } = await to.read(HealthDefinition, HealthDefinition.methods.check, { service: "" });
    const isServing = status === HealthCheckResponse_ServingStatus.SERVING;
    return isServing ? "" : "the member is not ready yet; `synod endpoint status` says why";
  };
  const error = await withConnection(flags, (to) => check(to).catch(failureText), [endpoint]);
  return { endpoint, isHealthy: error === "", took: process.hrtime.bigint() - start, error };
}

function failureText(error: unknown): string {
  if (error instanceof CommandFailed) return error.message;
  throw error;
}

const DEFRAG_HELP = `
Members keep serving requests. Compact first, because the key history takes space too. If --command-timeout
expires, the member still finishes.`;

export function defrag(): Command {
  const command = new Command("defrag")
    .option(...CLUSTER_FLAG)
    .addHelpText("after", DEFRAG_HELP)
    .allowExcessArguments();
  return command.action(async () => {
    const flags = command.optsWithGlobals<EndpointFlags>();
    await defragmentEach(flags, endpointsOf(flags, await clusterOf(flags)));
  });
}

/** Prints the outcome for each endpoint. A failure sets the exit status. */
export async function defragmentEach(flags: ClientFlags, endpoints: readonly string[]): Promise<void> {
  const method = MaintenanceDefinition.methods.defragment;
  for (const endpoint of endpoints) {
    const start = process.hrtime.bigint();
    const outcome = await orFailure(
      withConnection(flags, (to) => to.read(MaintenanceDefinition, method, {}), [endpoint]),
    );
    const member = `etcd member[${endpoint}]. took ${formatDuration(process.hrtime.bigint() - start)}`;
    if (outcome instanceof CommandFailed) {
      print([`Failed to defragment ${member}. (${outcome.message})\n`], process.stderr);
      process.exitCode = 1;
    } else {
      print([`Finished defragmenting ${member}\n`]);
    }
  }
}

/** Null without `--cluster`. */
async function clusterOf(flags: EndpointFlags): Promise<MemberListResponse | null> {
  if (!flags.cluster) return null;
  return membersToShow(flags).catch((error: unknown) => {
    throw new CommandFailed(`failed to fetch endpoints from cluster member list: ${failureText(error)}`);
  });
}

function endpointsOf(flags: ClientFlags, cluster: MemberListResponse | null): readonly string[] {
  return cluster?.members.flatMap((member) => member.clientURLs) ?? flags.endpoints;
}
