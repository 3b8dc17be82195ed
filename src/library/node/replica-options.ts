// Checks the options of `createReplica` before anything starts. Rule: each error message names the option, the value
// given and the value expected; options that a released version accepted stay valid.
import { type HostPort, hostPortText, isLoopback } from "../../base/host-port.js";
import { checkKnown } from "../../base/known-options.js";
import type { ClusterMember } from "../../paxos/cluster/genesis.js";
import type { GivenQuorums, QuorumRule } from "../../paxos/terms/quorum-sizes.js";
import { checkPeerTls } from "../../transport/tls/check-peer-tls.js";
import { secretsRefusal } from "../../transport/tls/shared-secret.js";
import { isPlain } from "../machine/plain.js";
import { checkSynchronous } from "../machine/synchronous.js";
import { checkNetwork, type ReplicaNetwork } from "../replica/custom/network.js";
import { checkStorage, type ReplicaStorage } from "../replica/custom/storage.js";
import type { About } from "../replica/members/requests.js";
import { type CheckedDiscovery, discoveryOf } from "./discover-options.js";
import { parseAddress, shown } from "./option-values.js";
import { quorumRuleOf } from "./quorum-options.js";
import { type CredentialsProvider, checkCredentials } from "./s3/credentials-option.js";
import { placeRefusal } from "./s3/url.js";

const METHODS = ["encode", "decode", "apply", "query", "snapshot", "restore"] as const;
const LOG_METHODS = ["info", "warn", "error"] as const;
export const REPLICA_OPTIONS: readonly string[] = [
  "id",
  "members",
  "join",
  "discover",
  "address",
  "name",
  "listen",
  "dataDir",
  "machine",
  "restore",
  "backups",
  "storage",
  "network",
  "token",
  "quorums",
  "witness",
  "names",
  "clientUrls",
  "peerUrls",
  "heartbeatMs",
  "electionMs",
  "leaderLease",
  "priority",
  "requestTimeoutMs",
  "logger",
  "metrics",
  "tls",
  "secret",
  "admin",
];

type Given = Readonly<Record<string, unknown>>;

/** How a replica joins a cluster that exists. */
export interface JoinOptions {
  /** The addresses of some members of the cluster. */
  readonly members: readonly string[];
  readonly address: string;
  readonly name: string | undefined;
}

export interface CheckedOptions {
  /** 0 with `join` and `discover`. */
  readonly id: number;
  /** If both are null, `id` and `members` say who this replica is. */
  readonly join: JoinOptions | null;
  readonly discovery: CheckedDiscovery | null;
  /** Null if there is none. */
  readonly secrets: readonly string[] | null;
  /** Empty if there is `storage` instead. */
  readonly dataDir: string;
  readonly storage: ReplicaStorage | null;
  /** Null: the replicas are connected over TCP. */
  readonly network: ReplicaNetwork | null;
  /**
   * With the addresses as written, because the cluster id is computed from them. With `join` and `discover`, only this
   * replica is known.
   */
  readonly members: readonly ClusterMember[];
  /** Null if there is `network`, because the addresses mean something only to it. */
  readonly tcp: { readonly listen: HostPort; readonly members: ReadonlyMap<number, HostPort> } | null;
  readonly token: string;
  readonly quorum: QuorumRule;
  readonly witness: number | undefined;
  /** For the other members. */
  readonly about: About;
  readonly restore: RestoredFile | null;
  readonly heartbeatMs: number;
  readonly electionMs: number;
  readonly requestTimeoutMs: number;
  /** Problems that are reported as `fault` events instead of throwing. */
  readonly faults: readonly string[];
}

/**
 * Throws a `TypeError` if an option is invalid. A machine that `machine` returns is checked by `checkMachine` later.
 */
export function checkOptions(options: unknown): CheckedOptions {
  if (typeof options !== "object" || options === null) {
    throw new TypeError("createReplica needs an object with the options id, members, dataDir and machine");
  }
  const given = options as Given;
  const unknown = Object.keys(given).filter((name) => !REPLICA_OPTIONS.includes(name));
  const names = unknown.map((name) => JSON.stringify(name)).join(", ");
  // A missing option may just be misspelled.
  const hint = unknown.length === 0 ? "" : `; createReplica has no option ${names}`;
  const { dataDir, machine, logger } = given;
  const token = given.token ?? "synod";
  const discovery = (given.discover ?? null) === null ? null : discoveryOf(given);
  const join = (given.join ?? null) === null ? null : joinOf(given);
  const isPlaced = join === null && discovery === null;
  const id = isPlaced ? given.id : 0;
  const members = isPlaced ? membersOf(given.members, hint) : new Map<number, string>();
  const own = isPlaced ? ownAddress(id, members) : ((join ?? discovery)!.address ?? "");
  const storage = given.storage ?? null;
  const network = given.network ?? null;
  if (storage !== null) {
    checkStorage(storage);
    if (dataDir !== undefined) throw new TypeError("give either dataDir or storage, not both");
  } else if (typeof dataDir !== "string" || dataDir === "") {
    throw new TypeError(
      `dataDir must be the path of a directory for this replica, not ${shown(dataDir)}${hint}`,
    );
  }
  if (typeof machine !== "function") checkMachine(machine, hint);
  const restore = restoredFileOf(given.restore ?? null);
  if (typeof token !== "string") throw new TypeError(`token must be a string, not ${shown(token)}`);
  if (logger !== undefined && logger !== null) checkLogger(logger);
  if (given.tls !== undefined && given.tls !== null) checkPeerTls(given.tls);
  if (network !== null) {
    checkNetwork(network);
    if (join !== null && typeof network.ask !== "function") {
      throw new TypeError(
        "with join, your network needs the method ask, to ask the other replicas: see ReplicaNetwork",
      );
    }
    const unused = ["listen", "tls", "secret"].find((name) => (given[name] ?? null) !== null);
    if (unused !== undefined)
      throw new TypeError(`${unused} has no effect with a network of your own: remove it`);
  }
  const tcp = network === null ? tcpOf(members, discovery, given.listen ?? own) : null;
  return {
    id: id as number,
    join,
    discovery,
    secrets: secretsOf(given),
    dataDir: typeof dataDir === "string" ? dataDir : "",
    storage,
    network,
    members: isPlaced ? named(members, given.names) : [{ id: 0, address: own }],
    tcp,
    token,
    witness: witnessOf(given.witness, members),
    quorum: join === null ? quorumOf(given.quorums, discovery?.size ?? members.size) : "majority",
    restore,
    about: { ...urlsIn("clientUrls", given), ...urlsIn("peerUrls", given) },
    ...timesOf(given),
    faults: [
      ...(unknown.length === 0
        ? []
        : [`createReplica ignores ${names}: its options are ${REPLICA_OPTIONS.join(", ")}`]),
      ...(network === null ? unreachable(members) : []),
      ...(tcp === null ? [] : unprotected(tcp.listen, given)),
    ],
  };
}

function secretsOf({ secret = null, tls = null }: Given): readonly string[] | null {
  if (secret === null) return null;
  if (tls !== null) throw new TypeError("give either tls or secret, not both");
  const secrets = [secret].flat();
  const refusal = secretsRefusal(secrets);
  if (refusal !== null) throw new TypeError(`secret ${refusal}`);
  return secrets as string[];
}

function witnessOf(witness: unknown, members: ReadonlyMap<number, string>): number | undefined {
  if (witness === undefined || witness === null) return undefined;
  if (!members.has(witness as number)) {
    throw new TypeError(
      `witness must be a key of members (${[...members.keys()].join(", ")}), not ${shown(witness)}`,
    );
  }
  if (members.size < 3) throw new TypeError("a witness needs at least two other members");
  return witness as number;
}

function quorumOf(quorums: unknown, members: number): QuorumRule {
  const given = (quorums ?? {}) as GivenQuorums;
  if (typeof given !== "object" || Array.isArray(given)) {
    throw new TypeError(`quorums must be an object such as { accept: 2, prepare: 4 }, not ${shown(quorums)}`);
  }
  checkKnown("quorums", given, ["accept", "prepare"]);
  return quorumRuleOf(given, members);
}

function tcpOf(
  members: ReadonlyMap<number, string>,
  discovery: CheckedDiscovery | null,
  listen: unknown,
): CheckedOptions["tcp"] {
  const addresses = [...members].map(([id, text]) => [id, parseAddress(text, `member ${id}`)] as const);
  return { members: new Map(addresses), listen: discovery?.listen ?? parseAddress(listen, "listen") };
}

/** Throws a `TypeError` if `machine` is not a state machine. */
export function checkMachine(machine: unknown, hint = ""): void {
  const methods = (machine ?? {}) as Given;
  const missing = METHODS.filter((name) => typeof methods[name] !== "function");
  if (missing.length === 0) {
    checkSynchronous("apply", methods.apply);
    checkSynchronous("encode", methods.encode);
    checkSynchronous("decode", methods.decode);
    return;
  }
  const what =
    missing.length === METHODS.length
      ? `not ${shown(machine)}${hint}`
      : `but it has no method ${missing.join(", ")}`;
  throw new TypeError(
    `machine must be a state machine, such as jsonMachine returns, or a function that returns one, ${what}`,
  );
}

function membersOf(members: unknown, hint: string): ReadonlyMap<number, string> {
  const example = '{ 1: "127.0.0.1:7001" }';
  const entries = typeof members === "object" && members !== null ? Object.entries(members) : [];
  if (entries.length === 0) {
    throw new TypeError(
      `members must be an object that maps each replica's id to its address, such as ${example}, ` +
        `not ${shown(members)}${hint}`,
    );
  }
  const all = new Map<number, string>();
  for (const [key, address] of entries) {
    const id = Number(key);
    if (!Number.isInteger(id) || id < 1 || id > 65535) {
      throw new TypeError(
        `the keys of members must be replica ids, integers from 1 to 65535, as in ${example}, not ${JSON.stringify(key)}`,
      );
    }
    for (const [other, taken] of all) {
      if (taken === address)
        throw new TypeError(`members ${other} and ${id} have the same address, ${address}`);
    }
    all.set(id, address as string);
  }
  return all;
}

function joinOf(given: Given): JoinOptions {
  const needless = ["id", "members", "names", "restore"].find((name) => (given[name] ?? null) !== null);
  if (needless !== undefined) {
    const known = needless === "restore" ? "the state" : "who this one is";
    throw new TypeError(`with join, the other replicas know ${known}: remove ${needless}`);
  }
  const { join, address, name } = given;
  if (!Array.isArray(join) || join.length === 0) {
    throw new TypeError(
      `join must be an array with the addresses of some replicas of the cluster, such as ["10.0.0.1:7001"], not ${shown(join)}`,
    );
  }
  const textOf = (given.network ?? null) === null ? hostPortOf : nameOf;
  const own = textOf(address, "address, at which the other replicas reach this one,");
  if (name !== undefined && typeof name !== "string") {
    throw new TypeError(`name must be a string, not ${shown(name)}`);
  }
  const others = join.map((member) => textOf(member, "each address in join")).filter((text) => text !== own);
  if (others.length === 0)
    throw new TypeError(`join must name other replicas of the cluster, not only ${own}`);
  return { members: others, address: own, name };
}

function hostPortOf(address: unknown, what: string): string {
  return hostPortText(parseAddress(address, what));
}

/** An address that only a network of the program understands. */
function nameOf(address: unknown, what: string): string {
  if (typeof address === "string" && address !== "") return address;
  throw new TypeError(`${what} must be text that your network understands, not ${shown(address)}`);
}

/** These only cause a warning, because they work if all replicas are on one machine. */
function unreachable(members: ReadonlyMap<number, string>): string[] {
  if (members.size === 1) return [];
  return [...members]
    .filter(([, address]) => /^(?:0\.0\.0\.0|\[::\]):/.test(address))
    .map(
      ([id, address]) =>
        `replicas on other machines cannot reach replica ${id} at ${address}: in members, use an address that they can ` +
        `reach, and start replica ${id} with listen: "${address}"`,
    );
}

function unprotected(listen: HostPort, { secret = null, tls = null }: Given): string[] {
  if (secret !== null || tls !== null || isLoopback(listen)) return [];
  return [
    `anyone who can connect to the peer port ${hostPortText(listen)} can read and change all data: set the option secret or tls in the whole cluster`,
  ];
}

function named(members: ReadonlyMap<number, string>, names: unknown): ClusterMember[] {
  const given = (names ?? {}) as Given;
  if (typeof given !== "object") {
    throw new TypeError(
      `names must be an object that maps replica ids to names, such as { 1: "a" }, not ${shown(names)}`,
    );
  }
  for (const [id, name] of Object.entries(given))
    if (typeof name !== "string") throw new TypeError(`names[${id}] must be a string, not ${shown(name)}`);
  return [...members].map(([id, address]) => {
    const name = given[id] as string | undefined;
    return name === undefined ? { id, address } : { id, address, name };
  });
}

function urlsIn(name: "clientUrls" | "peerUrls", given: Given): About {
  const urls = given[name] ?? null;
  if (urls === null) return {};
  if (!Array.isArray(urls)) {
    throw new TypeError(
      `${name} must be an array of URLs, such as ["http://10.0.0.1:8080"], not ${shown(urls)}`,
    );
  }
  const wrong = urls.findIndex((url) => typeof url !== "string" || !URL.canParse(url));
  if (wrong < 0) return { [name]: [...urls] };
  throw new TypeError(
    `${name}[${wrong}] must be a URL, such as "http://10.0.0.1:8080", not ${shown(urls[wrong])}`,
  );
}

function ownAddress(id: unknown, members: ReadonlyMap<number, string>): string {
  const own = members.get(id as number);
  if (own !== undefined) return own;
  const ids = [...members.keys()].join(", ");
  if (typeof id === "number") {
    throw new TypeError(`id must be a key of members (${ids}), not ${id}`);
  }
  throw new TypeError(`id must be a number and a key of members (${ids}), not ${shown(id)}`);
}

function checkLogger(logger: unknown): void {
  const methods = (logger ?? {}) as Given;
  const missing = LOG_METHODS.filter((name) => typeof methods[name] !== "function");
  if (missing.length === 0) return;
  throw new TypeError(
    `logger must have the methods info, warn and error, like console or a pino logger; it has no ${missing.join(", ")}`,
  );
}

export function timesOf(
  given: Given,
): Pick<CheckedOptions, "heartbeatMs" | "electionMs" | "requestTimeoutMs"> {
  const millisecondsOf = (name: string, byDefault: number): number => {
    const value = given[name] ?? byDefault;
    if (typeof value === "number" && value >= 1 && Number.isFinite(value)) return value;
    throw new TypeError(`${name} must be a number of milliseconds, at least 1, not ${shown(value)}`);
  };
  const heartbeatMs = millisecondsOf("heartbeatMs", 50);
  const electionMs = millisecondsOf("electionMs", 500);
  if (electionMs < 5 * heartbeatMs) {
    throw new TypeError(
      `electionMs must be at least 5 * heartbeatMs, which is ${5 * heartbeatMs}, not ${electionMs}`,
    );
  }
  return {
    heartbeatMs,
    electionMs,
    requestTimeoutMs: millisecondsOf("requestTimeoutMs", 5000 + 2 * electionMs),
  };
}

/** A backup or an SQLite file. */
export interface RestoredFile {
  readonly path: string;
  readonly migrations?: number | undefined;
  readonly identity?: string | undefined;
  readonly credentials?: CredentialsProvider | undefined;
}

function restoredFileOf(restore: unknown): RestoredFile | null {
  if (restore === null) return null;
  const isObject = typeof restore === "object" && !Array.isArray(restore) && isPlain(restore);
  if (isObject) checkKnown("restore", restore, ["path", "migrations", "identity", "credentials"]);
  const { path, migrations, identity, credentials } = (
    isObject ? restore : { path: restore }
  ) as RestoredFile;
  if (typeof path !== "string" || path === "") {
    const name = isObject ? "restore.path" : "restore";
    throw new TypeError(`${name} must be the path of a backup or an SQLite file, not ${shown(path)}`);
  }
  const refusal = placeRefusal(path);
  if (refusal !== null) throw new TypeError(`restore: ${refusal}`);
  if (identity !== undefined && typeof identity !== "string")
    throw new TypeError(
      `restore.identity must be the path of a file from age-keygen, not ${shown(identity)}`,
    );
  checkCredentials("restore", credentials);
  if (migrations === undefined || (Number.isSafeInteger(migrations) && migrations > 0))
    return { path, migrations, ...(identity && { identity }), ...(credentials && { credentials }) };
  throw new TypeError(
    `restore.migrations must be the number of migrations that the file has, at least 1, not ${shown(migrations)}`,
  );
}
