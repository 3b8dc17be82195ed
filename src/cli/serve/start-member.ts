// Starts a member: the store in its data directory, the replica, and etcd's API on top.

import type { Logger } from "pino";
import { type HostPort, hostPortText } from "../../base/host-port.js";
import { startServerReplica } from "../../library/create-replica.js";
import { diskTimes } from "../../library/node/directory/disk-times.js";
import { ListenError } from "../../library/node/network/listen-error.js";
import { NodeClock } from "../../library/node/node-clock.js";
import { Unavailable } from "../../library/replica/calls/errors.js";
import { Ousted } from "../../library/replica/health/ousted-file.js";
import { MemberRemoved } from "../../library/replica/members/member-error.js";
import { FaultLog } from "../../library/replica/reception.js";
import { DataDirectoryError } from "../../library/wal/data-directory-error.js";
import { BackupDirectory } from "../../server/backup/backup-directory.js";
import { assignBackupTurns } from "../../server/backup/backup-turns.js";
import { type BackupPorts, ScheduledBackups } from "../../server/backup/scheduled-backups.js";
import { type EtcdServer, type ListenAddress, startEtcdServer } from "../../server/etcd/server.js";
import { AlarmBoard } from "../../server/etcd/services/alarm-board.js";
import { parsePeerUrl } from "../../server/etcd/services/peer-url.js";
import { type AskingReplica, LeaseTimes } from "../../server/kv/expiry/lease-times.js";
import type { KvMachine } from "../../server/kv/machine.js";
import { UnknownStoreFormat } from "../../server/kv/records/record-store.js";
import { Defragmenter } from "../../server/lmdb/defragmenter.js";
import { openKv } from "../../server/lmdb/kv-opening.js";
import { storeBytesOnDisk, storeRoom } from "../../server/lmdb/store-disk.js";
import { CertificateError } from "../../transport/tls/certificate-error.js";
import { CommandFailed, REMOVED_STATUS } from "../failures.js";
import { openAllocate, openDeallocate } from "./allocate.js";
import { startAutoCompaction } from "./auto-compaction.js";
import { ExpiryWatch } from "./certificate-expiry.js";
import { dataDirFailure } from "./data-dir-failure.js";
import { isForeseen } from "./logger.js";
import { MemberNames, reworded, withReplaceCommand } from "./member-names.js";
import { placeIn } from "./member-place.js";
import { MemoryWatch } from "./memory-limit.js";
import { openAuth } from "./open-auth.js";
import { openTls } from "./open-tls.js";
import { takeRootPassword } from "./root-password.js";
import type { ServePlan } from "./serve-plan.js";
import type { HostUrl } from "./urls.js";
import { listenHost } from "./urls.js";

export interface RunningMember {
  /** Resolves when there is a leader and the member can serve requests. */
  ready(): Promise<void>;
  /** Resolves with the error if the member stops by itself. */
  readonly crashed: Promise<Error>;
  /** It only votes, and listens only for other members. */
  readonly isWitness: boolean;
  /** Closes the client port, hands over leadership, finishes pending work and closes. */
  close(): Promise<void>;
}

/**
 * Resolves when the member listens, with or without a quorum, or with null if it was stopped first. Throws
 * `CommandFailed` if an operator must act, `StateCorrupt` if a restart repairs it, `MemberRemoved` and `Ousted`.
 */
export async function startMember(
  plan: ServePlan,
  logger: Logger,
  stop: Promise<unknown>,
): Promise<RunningMember | null> {
  const tls = await openTls(plan.tls, logger);
  const auth = await openAuth(plan.auth, logger);
  const allocate = await openAllocate().catch((error) => {
    logger.debug({ error }, "cannot allocate disk space for the store in advance");
    return undefined;
  });
  const deallocate = allocate && (await openDeallocate());
  let defragmenter: Defragmenter | undefined;
  let backups: ScheduledBackups | undefined;
  let hasStarted = false;
  const early: (() => void)[] = [];
  const commits = diskTimes();
  let state: KvMachine | undefined;
  const place = await placeIn(plan).catch((error) => {
    throw mendable(error, plan.dataDir);
  });
  const names: MemberNames = new MemberNames(plan.name, () => replica);
  const named = names.logger(logger);
  let expiry: ExpiryWatch | undefined;
  let memory: MemoryWatch | undefined;
  const several = {
    listen: [plan.listenPeerUrl, ...plan.otherListenPeerUrls].map(placeOf),
    othersOf: (address: HostPort): HostPort[] => addressesBeside(address, replica.members(), plan),
  };
  const ofServer = {
    given: plan.given,
    keepsUrl: plan.keepsUrl,
    acknowledged: () => writesOf(state),
    several,
  };
  const replica = startServerReplica(ofServer, {
    ...place,
    listen: hostPortText(placeOf(plan.listenPeerUrl)),
    ...urlsOf(plan),
    dataDir: plan.dataDir,
    machine: async (dataDir, tell) => {
      state = await openKv(dataDir, {
        isAlone: replica.status().members.length === 1,
        tell,
        allocate,
        deallocate,
        onCommitted: (ms) => commits.observe(ms / 1000),
      });
      return state;
    },
    token: plan.token,
    quorums: plan.quorums,
    ...plan.leader,
    heartbeatMs: plan.heartbeatMs,
    electionMs: plan.electionMs,
    tls: tls.peers,
    logger: {
      info: named.info,
      // Errors that prevent the start or stop the replica are reported only once, as the reason for exiting.
      warn: (fields, text) => {
        if (replica.failure !== null && text.endsWith(`has stopped: ${replica.failure.message}`)) return;
        const mayWait = plan.discover !== undefined || replica.status().isOutOfSpace;
        if (hasStarted || mayWait) named.warn(fields, text);
        else early.push(() => named.warn(fields, text));
      },
      error: (fields, text) => hasStarted && !isForeseen(replica.failure) && named.error(fields, text),
    },
  });
  // First in line, so that everyone else gets the error with names. The ids in a directory may be of another cluster.
  void replica.crashed.then((error) => {
    const { message } = error;
    error.message =
      error instanceof DataDirectoryError
        ? withReplaceCommand(reworded(message, String), plan.name)
        : names.reword(message);
  });
  try {
    // On a full disk it waits until there is space or it is stopped.
    const isStopped = await Promise.race([replica.started().then(() => false), stop.then(() => true)]);
    if (isStopped) {
      await replica.close();
      return null;
    }
    hasStarted = true;
    for (const tell of early) tell();
    expiry = await ExpiryWatch.start(tls, logger);
    const { id, clusterId } = replica.status();
    const ids = { clusterId, memberId: names.idOf(id) };
    assignBackupTurns(replica, new NodeClock());
    if (state === undefined) {
      const place = `for members on ${peerPlacesText(plan)}`;
      logger.info(ids, `listening ${place}; this member is a witness, and serves no clients`);
      const alarms = new AlarmBoard(replica);
      return {
        ready: () => replica.ready(),
        crashed: replica.crashed,
        isWitness: true,
        close: () => {
          alarms.stop();
          expiry!.stop();
          return replica.close();
        },
      };
    }
    // A refused client usually tries again and again.
    const refusals = new FaultLog(new NodeClock(), ({ text }) => logger.warn({}, text));
    const leases = leaseTimesOf(replica, state!, plan);
    defragmenter = defragmenterOf(replica, state, plan.dataDir, logger);
    backups = backupsOf(replica, state, clusterId, plan, named);
    memory = new MemoryWatch(logger);
    const server = await startEtcdServer({
      replica: Object.assign(replica, {
        reword: (text: string) => names.reword(text),
        limits: () => state!.limits,
      }),
      watches: state!.watches,
      access: state.access,
      auth: auth.optionsFor(clusterId),
      watchProgressMs: plan.watchProgressMs,
      hasGateway: plan.hasGateway,
      leases,
      name: plan.name,
      clusterId,
      members: () => memberInfos(replica.status().members, plan),
      ...listenUrlsOf(plan),
      limits: { maxRequestBytes: plan.maxRequestBytes, maxBytes: memory.bytesForCalls(plan.maxRequestBytes) },
      memory,
      limitFlags: plan.limitFlags,
      onLimitNotice: (level, text) => logger[level]({}, text),
      pings: plan.pings,
      disk: {
        commits,
        room: () => storeRoom(plan.dataDir),
        compacted: () => defragmenter!.compacted(),
        defragment: () => defragmenter!.run(),
      },
      electionMs: plan.electionMs,
      tls: tls.clients,
      certificates: () => expiry!.check(),
      backups,
      onBug: (error, path) => logger.error({ error }, `${path} failed`),
      onRefused: (text) => refusals.tell(0, text),
    });
    const places = `for clients on ${server.addresses.join(", ")} and for members on ${peerPlacesText(plan)}`;
    logger.info(ids, `listening ${places}`);
    void takeRootPassword(plan.dataDir, { replica, access: state.access, audit: auth.audit, logger });
    const stopCompaction =
      plan.compaction === null
        ? () => {}
        : startAutoCompaction(plan.compaction, replica, logger, state.access);
    return {
      ready: () => replica.ready().then(() => server.limitsEntered()),
      crashed: replica.crashed,
      isWitness: false,
      close: async () => {
        stopCompaction();
        defragmenter!.stop();
        leases.stop();
        memory!.stop();
        expiry!.stop();
        await Promise.all([backups?.stop(), closeBoth(server, replica)]);
      },
    };
  } catch (error) {
    expiry?.stop();
    memory?.stop();
    defragmenter?.stop();
    await Promise.all([backups?.stop(), replica.close()]);
    throw mendable(error, plan.dataDir);
  }
}

/** An empty store has revision 1, and a witness has no store. */
function writesOf(state: KvMachine | undefined): string | null {
  const revision = state?.revision ?? 1;
  return revision === 1 ? null : `the writes up to revision ${revision}`;
}

const LEASE_CHECKPOINT_MS = 5_000;

function leaseTimesOf(replica: AskingReplica, state: KvMachine, plan: ServePlan): LeaseTimes {
  const timeoutMs = 5_000 + 2 * plan.electionMs;
  const checkpointMs = plan.hasLeaseCheckpoints ? LEASE_CHECKPOINT_MS : undefined;
  return new LeaseTimes({ replica, state, clock: new NodeClock(), timeoutMs, checkpointMs });
}

function backupsOf(
  replica: BackupPorts["replica"] & { readonly firstDiskIds: readonly string[] | null },
  state: KvMachine,
  clusterId: string,
  { backups, dataDir }: ServePlan,
  logger: BackupPorts["logger"],
): ScheduledBackups | undefined {
  if (backups === null) return undefined;
  const directory = (): BackupDirectory | null => {
    const diskIds = replica.firstDiskIds;
    const owner = diskIds && { clusterId, diskIds, replica: replica.status().id, dataDir };
    return (
      owner && new BackupDirectory(backups.directory, backups.keep, owner, (text) => logger.warn({}, text))
    );
  };
  const migration = () => state.limits.state.migration;
  return new ScheduledBackups(backups, { replica, directory, migration, clock: new NodeClock(), logger });
}

function defragmenterOf(
  replica: { status(): { readonly isOutOfSpace: boolean } },
  state: KvMachine,
  dataDir: string,
  logger: Logger,
): Defragmenter {
  return new Defragmenter({
    state,
    isOutOfSpace: () => replica.status().isOutOfSpace,
    usage: async () => ({ inUse: state.bytesInUse, onDisk: await storeBytesOnDisk(dataDir) }),
    onDone: (bytesBefore, bytesAfter) => logger.info({ bytesBefore, bytesAfter }, "defragmented the store"),
    onFailed: (error) => logger.warn({}, `could not defragment the store: ${(error as Error).message}`),
  });
}

/** The replica hands over leadership first, so that disconnected clients find another leader. */
async function closeBoth(server: EtcdServer, replica: { close(): Promise<void> }): Promise<void> {
  await Promise.all([server.close(), replica.close()]);
}

/** What the other members are to know, so that each can list the URLs of all. */
function urlsOf({ name, members }: ServePlan): { peerUrls: string[]; clientUrls: string[] } {
  const { peerUrls, clientUrls } = members.find((member) => member.name === name)!;
  return { peerUrls: peerUrls.map((url) => url.text), clientUrls: clientUrls.map((url) => url.text) };
}

/** All addresses of the member whose first one is `address`, according to the cluster and to the settings. */
function addressesBeside(
  address: HostPort,
  members: readonly { readonly address: string; readonly peerUrls: readonly string[] }[],
  plan: ServePlan,
): HostPort[] {
  const text = hostPortText(address);
  const listed = members
    .filter((one) => one.address === text)
    .flatMap(({ peerUrls }) => peerUrls.map(parsePeerUrl));
  const planned = plan.members.find(({ peerUrl }) => hostPortText(peerUrl) === text)?.peerUrls ?? [];
  return [...listed, ...planned].flatMap((one) =>
    typeof one === "string" ? [] : { host: one.host, port: one.port },
  );
}

function peerPlacesText({ listenPeerUrl, otherListenPeerUrls }: ServePlan): string {
  return [listenPeerUrl, ...otherListenPeerUrls].map(hostPortText).join(", ");
}

function memberInfos(
  members: readonly { readonly id: number; readonly name?: string; readonly address: string }[],
  { members: planned, listenPeerUrl }: ServePlan,
): { id: number; name: string; peerUrls: string[]; clientUrls: string[] }[] {
  const scheme = listenPeerUrl.isSecure ? "https" : "http";
  return members.map(({ id, name = "", address }) => {
    const { peerUrls, clientUrls = [] } = planned.find((member) => member.name === name) ?? {};
    return {
      ...{ id, name, peerUrls: peerUrls?.map((url) => url.text) ?? [`${scheme}://${address}`] },
      clientUrls: clientUrls.map((url) => url.text),
    };
  });
}

/** Null if the member was not removed. If it was, it need not be started again, so that has its own exit status. */
export function removalOf(error: unknown, { discover }: ServePlan): CommandFailed | null {
  if (!(error instanceof MemberRemoved)) return null;
  const text =
    discover === undefined
      ? `${error.message} and --initial-cluster-state existing`
      : "this member was removed from the cluster: to bring it back, start it with an empty data directory";
  return new CommandFailed(text, REMOVED_STATUS);
}

function mendable(error: unknown, dataDir: string): unknown {
  if (error instanceof Ousted) return error;
  if (error instanceof ListenError || error instanceof CertificateError || error instanceof Unavailable)
    return new CommandFailed(error.message);
  if (error instanceof UnknownStoreFormat) {
    return new CommandFailed(`--data-dir ${dataDir}, store: ${error.message}`);
  }
  return dataDirFailure(error, dataDir);
}

/** Returns the address to listen on. */
function placeOf(url: HostUrl): ListenAddress {
  return { ...url, host: listenHost(url), isDualStack: true };
}

function listenUrlsOf({ listenClientUrls, listenHttpUrls, listenMetricsUrls }: ServePlan) {
  return {
    listenClientUrls: listenClientUrls.map(placeOf),
    listenHttpUrls: listenHttpUrls.map(placeOf),
    listenMetricsUrls: listenMetricsUrls.map(placeOf),
  };
}
