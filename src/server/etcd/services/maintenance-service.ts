// The Maintenance service: status and snapshots of the member that is asked. Alarms have a file of their own.

import { createHash } from "node:crypto";
import { untilCanceled } from "../../../base/cancel.js";
import { isNoSpace } from "../../../base/no-space.js";
import { Unavailable } from "../../../library/for-products/errors.js";
import { foundingSeriesOf } from "../../../library/for-products/storage.js";
import { GrpcCode, GrpcError } from "../../../transport/grpc/codes.js";
import {
  AlarmType,
  DefragmentRequest,
  DefragmentResponse,
  DowngradeRequest,
  DowngradeResponse,
  HashKVRequest,
  HashKVResponse,
  HashRequest,
  HashResponse,
  MoveLeaderRequest,
  MoveLeaderResponse,
  SnapshotRequest,
  StatusRequest,
  StatusResponse,
} from "../../../transport/proto/gen/rpc.js";
import { backupBytes, backupPieces } from "../../kv/persistence/backup-format.js";
import {
  activeAlarms,
  ailingTexts,
  alarmName,
  alarmTexts,
  type BackupStatus,
  distinctAlarms,
} from "../calls/alarms.js";
import { badTransferee, notLeader } from "../calls/errors.js";
import type { Headers } from "../calls/header.js";
import { type KvReplica, limitsOf } from "../calls/kv-replica.js";
import { type Call, type Method, serverStream, unary } from "../calls/service.js";
import { type StoreDisk, storeSizeOf } from "../calls/store-status.js";
import { API_CLUSTER_VERSION, API_VERSION } from "../calls/version.js";
import { answerDowngrade } from "./downgrade.js";
import { ENCODED, SnapshotResponses } from "./snapshot-responses.js";
import type { StoreCalls } from "./store-calls.js";

export function maintenanceMethods(
  replica: KvReplica,
  store: StoreCalls,
  disk: StoreDisk,
  headers: Headers,
  clusterId: string,
  backups: BackupStatus | undefined,
): Method[] {
  const status = async (): Promise<StatusResponse> => {
    const { store: size, limit } = await storeSizeOf(replica, disk);
    const known = replica.status();
    const { id, leader, round, chosenUpTo, appliedUpTo } = known;
    const limits = limitsOf(replica);
    const alarms = [...alarmTexts(replica, backups), ...ailingTexts(replica)];
    const own = [...(limits.isFull ? [AlarmType.NOSPACE] : []), ...activeAlarms(known)].map((alarm) => ({
      memberID: headers.memberId(id),
      alarm,
    }));
    // In etcd's format, including the space at the end.
    const etcdAlarms = distinctAlarms([...limits.state.raised, ...own]).map(
      ({ memberID, alarm }) => `memberID:${memberID} alarm:${alarmName(alarm)} `,
    );
    const witness = replica.members().find(({ isWitness, isVoter }) => isWitness && isVoter);
    return {
      header: headers.at(size.revision),
      version: API_VERSION,
      dbSize: size.size,
      leader: headers.memberId(leader),
      raftIndex: chosenUpTo,
      raftTerm: round,
      raftAppliedIndex: appliedUpTo,
      errors: [...(leader === 0 ? ["etcdserver: no leader"] : []), ...etcdAlarms],
      alarms,
      dbSizeInUse: size.sizeInUse,
      isLearner: replica.isLearner,
      storageVersion: API_CLUSTER_VERSION,
      dbSizeQuota: limit,
      downgradeInfo: { enabled: false, targetVersion: "" },
      toleratedFailures: known.toleratedFailures,
      copiedPercent: known.copyProgress === null ? undefined : Math.floor(100 * known.copyProgress),
      acceptQuorum: known.quorums.accept.size,
      prepareQuorum: known.quorums.prepare.size,
      witness: witness && headers.memberId(witness.id),
    };
  };
  const hash = async (call: Call): Promise<HashResponse> => {
    const answer = await store.read({ kind: "hash" }, call, true);
    // The last 8 of 16 hex digits.
    return { header: headers.at(answer.revision), hash: Number.parseInt(answer.hash.slice(8), 16) };
  };
  const hashKv = async ({ revision }: HashKVRequest, call: Call): Promise<HashKVResponse> => {
    const answer = await store.read({ kind: "historyHash", upTo: revision }, call, true);
    const { compactRevision, hashRevision } = answer;
    return { header: headers.at(answer.revision), hash: answer.hash, compactRevision, hashRevision };
  };
  const moveLeader = async (
    { targetID }: MoveLeaderRequest,
    { signal }: Call,
  ): Promise<MoveLeaderResponse> => {
    if (replica.status().role !== "leader") throw notLeader();
    const find = () =>
      replica.members().find(({ id, isVoter }) => isVoter && headers.memberId(id) === targetID);
    // A new leader may not have executed the last changes yet.
    if (find() === undefined) await replica.read({ kind: "status" }, { signal });
    const target = find();
    if (target === undefined || target.isWitness) throw badTransferee();
    await replica.transferLeadership(target.id);
    return { header: undefined };
  };
  async function* defragment(_: DefragmentRequest, { signal }: Call): AsyncGenerator<DefragmentResponse> {
    // As in etcd, it goes on if the client does not wait.
    await untilCanceled(
      disk.defragment().catch((error: Error) => Promise.reject(notDefragmented(error))),
      signal,
    );
    yield { header: undefined };
  }
  const downgrade = async (request: DowngradeRequest, call: Call): Promise<DowngradeResponse> => {
    const { revision } = await store.read({ kind: "revision" }, call);
    return {
      header: headers.at(revision),
      version: answerDowngrade(request, API_CLUSTER_VERSION),
    };
  };
  const snapshot = (_: SnapshotRequest, { signal }: Call) => backupOf(replica, clusterId, signal);
  return [
    unary("/etcdserverpb.Maintenance/Status", StatusRequest, StatusResponse, status),
    // Streams, because they have no time limit: a large store takes a while to read.
    serverStream("/etcdserverpb.Maintenance/Defragment", DefragmentRequest, DefragmentResponse, defragment),
    serverStream("/etcdserverpb.Maintenance/Hash", HashRequest, HashResponse, async function* (_, call) {
      yield await hash(call);
    }),
    serverStream(
      "/etcdserverpb.Maintenance/HashKV",
      HashKVRequest,
      HashKVResponse,
      async function* (request, call) {
        yield await hashKv(request, call);
      },
    ),
    unary("/etcdserverpb.Maintenance/MoveLeader", MoveLeaderRequest, MoveLeaderResponse, moveLeader),
    unary("/etcdserverpb.Maintenance/Downgrade", DowngradeRequest, DowngradeResponse, downgrade),
    serverStream("/etcdserverpb.Maintenance/Snapshot", SnapshotRequest, ENCODED, snapshot),
  ];
}

function notDefragmented(error: Error): GrpcError {
  const code = isNoSpace(error) ? GrpcCode.resourceExhausted : GrpcCode.failedPrecondition;
  return new GrpcError(code, `etcdserver: cannot defragment the store: ${error.message}`);
}

/** Yields the snapshot in encoded responses. Ends early if the call does. */
async function* backupOf(
  replica: KvReplica,
  clusterId: string,
  signal: Call["signal"],
): AsyncGenerator<Uint8Array> {
  const { slot, bytes, lentPieces } = await replica.snapshot().catch((error: unknown) => {
    // `Unavailable` arrives at once and names a cause that an operator can fix, so it must not become a timeout.
    if (!(error instanceof Unavailable)) throw error;
    throw new GrpcError(GrpcCode.unavailable, `etcdserver: cannot create a snapshot: ${error.message}`);
  });
  const responses = new SnapshotResponses(backupBytes(bytes));
  const diskIds = replica.firstDiskIds;
  const foundingSeries = diskIds === null ? undefined : foundingSeriesOf({ clusterId, diskIds });
  const trailer = { clusterId, slot, snapshotBytes: bytes, foundingSeries };
  for await (const piece of backupPieces(trailer, lentPieces, createHash("sha256"))) {
    if (signal.aborted) return;
    yield responses.next(piece);
  }
}
