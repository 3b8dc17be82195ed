// Creates a replica in two steps: `checkReplica` checks its options, and `startReplica` connects it with the sockets,
// files and clock of Node.js. Programs, objects, the placement group and the server all take this way.

import { Paxos } from "../paxos/paxos.js";
import { idleMs } from "../runtime/timers.js";
import type { PeerTls } from "../transport/tls/peer-tls.js";
import { tlsFromSecrets } from "../transport/tls/shared-secret.js";
import { scrape, withRegistry } from "./admin/admin-options.js";
import { withAdminPort } from "./admin/admin-port.js";
import { Agent } from "./admin/agent.js";
import { reportBlockedLoop } from "./api/blocked-loop.js";
import { type EmbeddedParts, type EmbeddedReplica, embed, statusWith } from "./api/embed.js";
import { fillRegistry } from "./api/fill-registry.js";
import type { ReplicaOf } from "./api/named.js";
import {
  type CheckedReplica,
  type CreateReplicaOptions,
  checkReplica,
  type OwnOptions,
  type ReplicaOptions,
} from "./check-replica.js";
import type { StateMachine } from "./machine/machine.js";
import { withAbsolutePaths } from "./node/absolute-paths.js";
import { assignBackupTurns } from "./node/backup/backup-turns.js";
import { ledgerOf } from "./node/backup/ledger.js";
import type { Ledger } from "./node/backup/ownership.js";
import { diskTimes, timingInto } from "./node/directory/disk-times.js";
import { ofDataDirectory } from "./node/directory/file-errors.js";
import { embeddedBackups } from "./node/embedded-backups.js";
import { askOver } from "./node/network/ask-members.js";
import { type NetworkCounters, networkCounters } from "./node/network/network-options.js";
import { parseAddress } from "./node/option-values.js";
import { NODE_PLATFORM, type Platform } from "./node/platform.js";
import { waitForPredecessor } from "./node/predecessor-wait.js";
import { GreetingNetwork } from "./replica/custom/greeting.js";
import { AutoMembership } from "./replica/discovery/auto-membership.js";
import { DiscoveryClient } from "./replica/discovery/discovery-client.js";
import type { Network } from "./replica/ports.js";
import { Replica } from "./replica/replica.js";
import { askingAt, type StartMode } from "./replica/startup/asking.js";
import type { StartSettings } from "./replica/startup/decide.js";
import type { Inquiry } from "./wire/newcomer.js";

/**
 * Starts a replica. Throws a `TypeError` if an option is invalid. Other problems reject `started()` and `ready()`, or
 * resolve `crashed`.
 *
 * @example
 * ```ts
 * import { createReplica, jsonMachine } from "synod";
 *
 * const machine = jsonMachine({
 *   initial: { total: 0 },
 *   commands: { add: (state, amount: number) => (state.total += amount) },
 *   queries: { total: (state) => state.total },
 * });
 * const members = { 1: "10.0.0.1:7000", 2: "10.0.0.2:7000", 3: "10.0.0.3:7000" };
 * const secret = process.env.CLUSTER_SECRET;
 * const replica = createReplica({ id: 1, members, secret, dataDir: "data", machine });
 * await replica.ready({ signal: AbortSignal.timeout(60_000) });
 * await replica.commands.add(2);
 * ```
 */
export function createReplica<
  Command,
  Result,
  Query,
  Answer,
  Machine extends StateMachine<Command, Result, Query, Answer> = StateMachine<Command, Result, Query, Answer>,
>(options: ReplicaOptions<Machine>): ReplicaOf<Machine>;
export function createReplica<Command, Result, Query, Answer>(
  options: CreateReplicaOptions<Command, Result, Query, Answer>,
): EmbeddedReplica<Command, Result, Query, Answer> {
  return createReplicaWith({ waitsForLock: true, reportsBlockedLoop: true }, withAbsolutePaths(options));
}

/** `createReplica` with options that programs do not have, such as a simulated platform. */
export function createReplicaWith<Command, Result, Query, Answer>(
  own: OwnOptions,
  options: CreateReplicaOptions<Command, Result, Query, Answer>,
): EmbeddedReplica<Command, Result, Query, Answer> {
  const checked = checkReplica({ ...own, checksReplay: true }, withRegistry(options));
  const started = startReplica(checked);
  const { replica, backups } = started;
  const embedded = embed(replica, started);
  const agent = new Agent(replica, backups, async () => ({
    alarms: embedded.status().alarms,
    writes: replica.commandTimes,
  }));
  const served = withAdminPort(checked.admin, {
    control: { ...embedded },
    agent: agent.calls,
    logger: checked.logger,
    metrics: () => scrape(checked.metrics),
  });
  // `on` returns this very object.
  return Object.assign(embedded, served, { [Symbol.asyncDispose]: served.close });
}

/** A replica with all its methods, which are more than programs get, and what has been started beside it. */
export interface StartedReplica<Command, Result, Query, Answer> extends EmbeddedParts {
  readonly replica: Replica<Command, Result, Query, Answer>;
  readonly backupLedger: Ledger;
}

/** Problems of the start reject the replica's `started()` and `ready()`, or resolve its `crashed`. */
export function startReplica<Command, Result, Query, Answer>(
  checked: CheckedReplica<Command, Result, Query, Answer>,
): StartedReplica<Command, Result, Query, Answer> {
  const { id, cluster, dataDir, backupPlan, logger, metrics } = checked;
  const {
    platform = NODE_PLATFORM,
    several,
    waitsForLock,
    reportsBlockedLoop,
    byName,
    backing,
    warn = warnOfFault,
    ...ofEngine
  } = checked.own;
  const { clock, randomHex } = platform;
  const counters = networkCounters();
  const tls = checked.secrets === null ? checked.tls : tlsFromSecrets(checked.secrets);
  const network = networkOf(checked, platform, tls, counters);
  const finding = findingOf(checked, platform, tls, network, () => replica);
  const logSyncs = diskTimes();
  const lockWait = waitForPredecessor(
    clock,
    () => replica.isClosing,
    // Without this message, a process that was started twice would appear to hang.
    (text) => (logger ? logger.info({ replica: id }, text) : warn(text)),
    checked.own.followsOwnReplica,
  );
  const replica: Replica<Command, Result, Query, Answer> = new Replica({
    archivesLog: backupPlan?.logEveryMs !== undefined,
    ...ofEngine,
    id,
    cluster,
    ...finding,
    about: checked.about,
    leaderOptions: checked.leaderOptions,
    checkAddress: checked.tcp === null ? undefined : (address) => void parseAddress(address, "address"),
    openStorage: platform.storage({
      ...checked,
      convertBackup: backing?.convert,
      shards: checked.own.shards,
      discovers: checked.discovery !== null,
      lockWait: waitsForLock ? lockWait : undefined,
    }),
    clock,
    randomHex,
    makeCore(options) {
      const core = new Paxos(options);
      if (checked.own.leadsAtOnce) core.state.election.postpone(options.now, 0, 0);
      checked.own.onCore?.(core);
      return core;
    },
    heartbeatMs: checked.heartbeatMs,
    electionMs: checked.electionMs,
    requestTimeoutMs: checked.requestTimeoutMs,
    logger,
    onUnheard: warn,
    explainFailure: checked.storage === null ? (error) => ofDataDirectory(error, dataDir) : undefined,
    counters: () => ({ ...counters }),
    timeSync: timingInto(logSyncs),
  });
  const measurements = () => ({ logSyncs: logSyncs.copy(), peers: network.measured });
  assignBackupTurns(replica, clock);
  const backupLedger = ledgerOf(replica, checked.discovery?.hosts ?? []);
  const backups =
    backupPlan === null
      ? undefined
      : embeddedBackups(
          replica,
          backupPlan,
          () => ({ dataDir, ledger: backupLedger }),
          backing?.snapshot,
          platform.backupMedium,
        );
  if (metrics) {
    fillRegistry(metrics, {
      isOpen: () => replica.isOpen,
      status: () => statusWith(replica.status(), backups),
      measurements,
      archiveAgeMs: backups?.archiveAgeMs,
    });
  }
  replica.start();
  if (reportsBlockedLoop) void reportBlockedLoop(replica, idleMs);
  return { replica, measurements, backups, backupLedger };
}

/** A promise while the certificates are made from secrets. */
type Tls = PeerTls | Promise<PeerTls> | undefined;

/** TCP, or the program's own network. */
function networkOf<C, R, Q, A>(
  { network, tcp, members, own: { byName, several } }: CheckedReplica<C, R, Q, A>,
  platform: Platform,
  tls: Tls,
  counters: NetworkCounters,
): ReturnType<Platform["network"]> {
  if (network === null)
    return platform.network({ ...tcp!, ...(byName && { members: new Map() }), several, counters, tls });
  const addresses = new Map(members.map((member) => [member.id, member.address]));
  return new GreetingNetwork({ network, members: addresses, clock: platform.clock, counters });
}

/** How the replica finds out who it is, unless `id` and `members` say so. Discovery also wraps the network. */
function findingOf<C, R, Q, A>(
  checked: CheckedReplica<C, R, Q, A>,
  platform: Platform,
  tls: Tls,
  network: Network,
  replica: () => Replica<C, R, Q, A>,
): { mode?: StartMode; policy?: AutoMembership; network: Network } {
  const { id, cluster, members, join, discovery, token, quorum, dataDir } = checked;
  const { byName, several, shards } = checked.own;
  const { clock } = platform;
  if (discovery !== null) {
    const settings = { ...discovery, token, quorum, shards, dataDir, peerUrls: checked.about.peerUrls };
    const ports = platform.discovery({
      ...discovery,
      listen: several?.listen ?? [discovery.listen],
      tls: tls!,
      clock,
      report: (text) => replica().report(text),
    });
    const policy = new AutoMembership(network, replica, settings, ports);
    return { policy, network: policy.network, mode: new DiscoveryClient(settings, ports) };
  }
  const ask = checked.network === null ? platform.askOverTcp(tls) : askOver(checked.network);
  const joiningAt = (
    peers: readonly string[],
    { address, name }: Inquiry,
    settings: StartSettings,
  ): StartMode => ({
    settings: async () => settings,
    round: askingAt(peers, { address, name }, clock, ask),
  });
  if (byName !== undefined) {
    const settings = { kind: "named", id, cluster, joins: byName.join.length > 0 } as const;
    return { network, mode: joiningAt(byName.join, members[id - 1]!, settings) };
  }
  if (join !== null)
    return { network, mode: joiningAt(join.members, join, { kind: "join", ...join, token, shards }) };
  return { network };
}

/** Warnings of Node.js: on stderr, unless the program handles them with `process.on("warning")`. */
function warnOfFault(fault: string): void {
  process.emitWarning(fault, "SynodWarning");
}
