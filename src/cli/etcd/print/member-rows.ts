// Members, and what endpoints report, as rows of text, for the simple and the table format.

import { formatSize } from "../../../base/byte-size.js";
import type { MemberListResponse } from "../../../transport/proto/gen/rpc.js";
import type { EndpointHash, EndpointStatus } from "./printer.js";

export const MEMBER_HEAD = ["ID", "Status", "Name", "Peer Addrs", "Client Addrs", "Is Learner"];

export function memberRows(response: MemberListResponse): string[][] {
  return response.members.map((member) => [
    member.ID.toString(16),
    member.name === "" ? "unstarted" : "started",
    member.name,
    member.peerURLs.join(","),
    member.clientURLs.join(","),
    String(member.isLearner),
  ]);
}

const STATUS_HEAD = [
  "endpoint",
  "ID",
  "version",
  "db size",
  "is leader",
  "is learner",
  "raft term",
  "raft index",
  "raft applied index",
  "errors",
];

export function statusRows(list: readonly EndpointStatus[]): string[][] {
  return list.map(({ endpoint, status }) => [
    endpoint,
    (status.header?.memberId ?? 0n).toString(16),
    status.version,
    formatSize(status.dbSize),
    String(status.leader === status.header?.memberId),
    String(status.isLearner),
    String(status.raftTerm),
    String(status.raftIndex),
    String(status.raftAppliedIndex),
    status.errors.join(", "),
  ]);
}

/** For the table: also how many more failures the cluster survives, if one of the servers says that. etcd does not. */
export function statusTable(list: readonly EndpointStatus[]): { head: string[]; rows: string[][] } {
  const rows = statusRows(list);
  const tolerated = list.map(({ status }) => status.toleratedFailures);
  if (tolerated.every((count) => count === undefined)) return { head: STATUS_HEAD, rows };
  return {
    head: STATUS_HEAD.toSpliced(-1, 0, "tolerated failures"),
    rows: rows.map((row, i) => row.toSpliced(-1, 0, String(tolerated[i] ?? ""))),
  };
}

/** As in etcdctl 3.6; earlier versions do not show the revision. */
export const HASH_HEAD = ["endpoint", "hash", "hash revision"];

export function hashRows(list: readonly EndpointHash[]): string[][] {
  return list.map(({ endpoint, hash }) => [endpoint, String(hash.hash), String(hash.hashRevision)]);
}
