// `--write-out=json`: prints messages as Go does, with etcdctl's field names; in transactions, those of 3.4.
import type { KeyValue } from "../../../transport/proto/gen/kv.js";
import type {
  DeleteRangeResponse,
  HashKVResponse,
  Member,
  PutResponse,
  RangeResponse,
  ResponseHeader,
  ResponseOp,
  StatusResponse,
} from "../../../transport/proto/gen/rpc.js";
import { formatDuration } from "../../format/go-duration.js";
import { type GoObject, goJson, goString, Present } from "../../format/go-json.js";
import type { EndpointHealth, Printer } from "./printer.js";

export function header(of: ResponseHeader | undefined): GoObject | undefined {
  if (of === undefined) return undefined;
  return { cluster_id: of.clusterId, member_id: of.memberId, revision: of.revision, raft_term: of.raftTerm };
}

export function kv(pair: KeyValue): GoObject {
  return {
    key: pair.key,
    create_revision: pair.createRevision,
    mod_revision: pair.modRevision,
    version: pair.version,
    value: pair.value,
    lease: pair.lease,
  };
}

function put(response: PutResponse): GoObject {
  return { header: header(response.header), prev_kv: response.prevKv && kv(response.prevKv) };
}

function range(response: RangeResponse): GoObject {
  return {
    header: header(response.header),
    kvs: response.kvs.map(kv),
    more: response.more,
    count: response.count,
  };
}

function deleteRange(response: DeleteRangeResponse): GoObject {
  return {
    header: header(response.header),
    deleted: response.deleted,
    prev_kvs: response.prevKvs.map(kv),
  };
}

function responseOp(op: ResponseOp): GoObject {
  if (op.responsePut) return { Response: { ResponsePut: put(op.responsePut) } };
  if (op.responseRange) return { Response: { ResponseRange: range(op.responseRange) } };
  if (!op.responseDeleteRange) return { Response: {} };
  return { Response: { ResponseDeleteRange: deleteRange(op.responseDeleteRange) } };
}

export function member(of: Member): GoObject {
  return {
    ID: of.ID,
    name: of.name,
    peerURLs: of.peerURLs,
    clientURLs: of.clientURLs,
    isLearner: of.isLearner,
    isWitness: of.isWitness,
  };
}

function status(of: StatusResponse): GoObject {
  return {
    header: header(of.header),
    version: of.version,
    dbSize: of.dbSize,
    leader: of.leader,
    raftIndex: of.raftIndex,
    raftTerm: of.raftTerm,
    raftAppliedIndex: of.raftAppliedIndex,
    errors: of.errors,
    dbSizeInUse: of.dbSizeInUse,
    isLearner: of.isLearner,
    storageVersion: of.storageVersion,
    dbSizeQuota: of.dbSizeQuota,
    downgradeInfo: of.downgradeInfo && { ...of.downgradeInfo },
    toleratedFailures: of.toleratedFailures === undefined ? undefined : new Present(of.toleratedFailures),
    acceptQuorum: of.acceptQuorum,
    prepareQuorum: of.prepareQuorum,
    witness: of.witness,
  };
}

function hashKv(of: HashKVResponse): GoObject {
  return {
    header: header(of.header),
    hash: of.hash,
    compact_revision: of.compactRevision,
    hash_revision: of.hashRevision,
  };
}

/** Written by hand because `health` must be included even if it is false. */
function health({ endpoint, isHealthy, took, error }: EndpointHealth): string {
  const fault = error === "" ? "" : `,"error":${goString(error)}`;
  return `{"endpoint":${goString(endpoint)},"health":${isHealthy},"took":"${formatDuration(took)}"${fault}}`;
}

export const jsonPrinter: Printer = {
  put: (response) => [goJson(put(response)), "\n"],
  get: (response) => [goJson(range(response)), "\n"],
  del: (response) => [goJson(deleteRange(response)), "\n"],
  txn: (response) => [
    goJson({
      header: header(response.header),
      succeeded: response.succeeded,
      responses: response.responses.map(responseOp),
    }),
    "\n",
  ],
  memberList: (response) => [
    goJson({
      header: header(response.header),
      members: response.members.map(member),
      acceptQuorum: response.acceptQuorum,
      prepareQuorum: response.prepareQuorum,
    }),
    "\n",
  ],
  endpointStatus: (list) => [
    goJson(list.map((one) => ({ Endpoint: one.endpoint, Status: status(one.status) }))),
    "\n",
  ],
  endpointHash: (list) => [
    goJson(list.map((one) => ({ Endpoint: one.endpoint, HashKV: hashKv(one.hash) }))),
    "\n",
  ],
  endpointHealth: (list) => [`[${list.map(health).join(",")}]\n`],
};
