// What all client commands share: their flags, the connection and the output.
import type { Command } from "commander";
import { Option } from "commander";
import { UsageError } from "../../failures.js";
import { parseBoolean } from "../../format/go-boolean.js";
import { parseDuration } from "../../format/go-duration.js";
import { integerFlag } from "../../format/go-numbers.js";
import { splitList } from "../../format/lists.js";
import { variableName } from "../../variables.js";
import { type Format, formatOf } from "../print/formats.js";
import type { Output } from "../print/printer.js";
import type { Connection, ConnectionOptions } from "./connection.js";
import { loginOf, splitUser, type UserFlags } from "./user-flags.js";

export interface ClientFlags extends UserFlags {
  readonly endpoints: readonly string[];
  readonly commandTimeout: number;
  readonly dialTimeout: number;
  readonly writeOut: Format;
  readonly hex?: boolean;
  readonly cacert?: string;
  readonly cert?: string;
  readonly key?: string;
  readonly insecureSkipTlsVerify?: boolean;
  readonly insecureTransport?: boolean;
  readonly discoverySrv?: string;
  readonly discoverySrvName?: string;
  readonly insecureDiscovery?: boolean;
  readonly keepaliveTime?: number;
  readonly keepaliveTimeout?: number;
  readonly maxRecvBytes?: number;
  readonly maxRequestBytes?: number;
  readonly debug?: boolean;
}

export const STANDARD_ENDPOINT = "127.0.0.1:2379";

export function addClientFlags(program: Command): void {
  program
    .addOption(
      variableToo(new Option("--endpoints <list>", "addresses of cluster members, separated by commas"))
        .default([STANDARD_ENDPOINT], STANDARD_ENDPOINT)
        .argParser(splitList),
    )
    .addOption(
      durationOption("--command-timeout", "timeout for a command, not counting the time to connect", 5_000),
    )
    .addOption(durationOption("--dial-timeout", "timeout for connecting to an endpoint", 2_000))
    .addOption(
      variableToo(new Option("-w, --write-out <format>", "output format: simple, json, table or fields"))
        .default("simple")
        .argParser(formatOf),
    )
    .addOption(variableToo(new Option("--cacert <file>", "trusted CAs for server certificates")))
    .addOption(variableToo(new Option("--cert <file>", "client certificate to present to servers")))
    .addOption(variableToo(new Option("--key <file>", "private key of --cert")))
    .addOption(
      variableToo(new Option("--user <name[:password]>", "user to log in as; asks for a missing password")),
    )
    .addOption(
      variableToo(new Option("--password <password>", "password of --user, which is then only a name")),
    )
    .addOption(variableToo(new Option("--auth-jwt-token <token>", "token to present instead of logging in")))
    .option("--insecure-skip-tls-verify", "accept any server certificate")
    .option("--insecure-transport", "connect without TLS to endpoints that have no scheme (default: true)")
    .addOption(new Option("--no-insecure-transport").hideHelp())
    .option("--hex", "print keys and values in hexadecimal (simple format only)")
    .option(
      "-d, --discovery-srv <domain>",
      "take the endpoints from the SRV records _etcd-client-ssl._tcp and _etcd-client._tcp of this domain",
    )
    .option("--discovery-srv-name <name>", "suffix of these records, as in _etcd-client-NAME._tcp")
    .option(
      "--insecure-discovery",
      "if false, use only records for TLS, and require certificates for the domain itself (default: true)",
    )
    .addOption(new Option("--no-insecure-discovery").hideHelp())
    .addOption(
      durationOption(
        "--keepalive-time",
        "idle time after which a server is pinged, at least 6s; 0 sends no pings",
        6_000,
      ),
    )
    .addOption(
      durationOption(
        "--keepalive-timeout",
        "how long to wait for the reply to a ping before reconnecting",
        4_000,
      ),
    )
    .addOption(variableToo(sizeOption("--max-recv-bytes", "largest response to accept")))
    .addOption(sizeOption("--max-request-bytes", "largest request to send"))
    .option("--debug", "print the settings, connections and calls on standard error");
}

function sizeOption(flag: string, description: string): Option {
  return new Option(`${flag} <bytes>`, `${description} (default: no limit)`).argParser((text) => {
    const bytes = integerFlag(flag)(text);
    if (bytes >= 0) return bytes;
    throw new UsageError(`${flag} is ${bytes}; use a number of bytes, or 0 for no limit`);
  });
}

/** Acts on the flags that take effect before a command runs. */
export async function applyClientFlags(program: Command): Promise<void> {
  const {
    discoverySrv: domain,
    discoverySrvName: name = "",
    insecureDiscovery,
    debug,
  } = program.opts<ClientFlags>();
  if (domain) {
    const { discoverEndpoints } = await import("./discovery-srv.js");
    const endpoints = await discoverEndpoints({ domain, name, allowsPlain: insecureDiscovery !== false });
    program.setOptionValueWithSource("endpoints", endpoints, "cli");
  } else if (name !== "") throw new UsageError("--discovery-srv-name requires --discovery-srv");
  if (!debug) return;
  for (const option of program.options) {
    const value: unknown = program.getOptionValue(option.attributeName());
    if (value !== undefined && !option.negate) trace(`${option.long}=${shownValue(option, value)}`);
  }
}

/** Without secrets, because such output is often passed on. */
function shownValue({ long, flags }: Option, value: unknown): string {
  if (long === "--password" || long === "--auth-jwt-token") return "(hidden)";
  if (long === "--user") return splitUser(String(value)).name;
  return flags.endsWith("<duration>") ? `${value}ms` : String(value);
}

function trace(text: string): void {
  console.error(`debug ${new Date().toISOString()} ${text}`);
}

/** Also reads the option from a variable. An empty variable counts as not set. */
function variableToo(option: Option): Option {
  const name = variableName("SYNOD_", option.long!.slice(2));
  return process.env[name] === "" ? option : option.env(name);
}

/** For a boolean flag that was not given: reads it from its variable, or returns the default if that is empty. */
function variableSwitch(setting: string, standard: boolean): boolean {
  const names = [variableName("SYNOD_", setting), variableName("ETCDCTL_", setting)];
  const name = names.find((each) => process.env[each]);
  if (name === undefined) return standard;
  const text = process.env[name]!;
  const value = parseBoolean(text);
  if (value === null) throw new UsageError(`${name} is ${JSON.stringify(text)}; use true or false`);
  return value;
}

function durationOption(flag: string, description: string, standardMs: number): Option {
  return variableToo(new Option(`${flag} <duration>`, description))
    .default(standardMs, `${standardMs / 1000}s`)
    .argParser(durationFlag(flag));
}

/** Parses a duration, and returns milliseconds. */
export function durationFlag(flag: string): (text: string) => number {
  return (text) => {
    const duration = parseDuration(text);
    if (duration !== null && duration >= 0) return duration;
    throw new UsageError(
      `invalid argument ${JSON.stringify(text)} for "${flag}" flag: use a duration such as 5s or 500ms`,
    );
  };
}

/**
 * As in etcdctl, giving TLS files turns on TLS. But etcdctl's own variables only name the files, because they may be
 * set for an etcd on the same machine while Synod does not use TLS.
 */
function tlsOf({ cacert, cert, key, ...flags }: ClientFlags): Pick<ConnectionOptions, "tls" | "usesTls"> {
  const hasFiles = [cacert, cert, key].some((file) => file !== undefined);
  const ofEtcdctl = (setting: string): string | undefined =>
    process.env[variableName("ETCDCTL_", setting)] || undefined;
  const files = hasFiles
    ? { ca: cacert, cert, key }
    : { ca: ofEtcdctl("cacert"), cert: ofEtcdctl("cert"), key: ofEtcdctl("key") };
  return {
    tls: {
      ...files,
      skipVerify: flags.insecureSkipTlsVerify ?? variableSwitch("insecure-skip-tls-verify", false),
    },
    usesTls: hasFiles || !(flags.insecureTransport ?? variableSwitch("insecure-transport", true)),
  };
}

/** The caller must close it. `changes` take precedence over the flags. */
export async function connectionOf(
  flags: ClientFlags,
  changes: Partial<ConnectionOptions>,
): Promise<Connection> {
  // Loaded only here, because gRPC takes longer to load than everything else, and help and usage errors do not need it.
  const { Connection } = await import("./connection.js");
  return new Connection({
    endpoints: flags.endpoints,
    commandTimeoutMs: flags.commandTimeout,
    dialTimeoutMs: flags.dialTimeout,
    ...tlsOf(flags),
    flagStart: flags.flagStart,
    // Anybody who can forge SRV records could otherwise name a host for which they have a certificate.
    serverName: (flags.insecureDiscovery === false && flags.discoverySrv) || undefined,
    login: await loginOf(flags),
    keepaliveMs: flags.keepaliveTime,
    keepaliveTimeoutMs: flags.keepaliveTimeout,
    maxRequestBytes: flags.maxRequestBytes || undefined,
    maxResponseBytes: flags.maxRecvBytes || undefined,
    trace: flags.debug ? trace : undefined,
    ...changes,
  });
}

/** Runs `work` with a connection, and closes it afterwards. */
export async function withConnection<T>(
  flags: ClientFlags,
  work: (connection: Connection) => Promise<T>,
  endpoints: readonly string[] = flags.endpoints,
): Promise<T> {
  const connection = await connectionOf(flags, { endpoints });
  try {
    return await work(connection);
  } finally {
    connection.close();
  }
}

export function print(output: Output, to: NodeJS.WritableStream = process.stdout): void {
  const bytes = output.map((piece) => (typeof piece === "string" ? Buffer.from(piece) : piece));
  to.write(Buffer.concat(bytes));
}
