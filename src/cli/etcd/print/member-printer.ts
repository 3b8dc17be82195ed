// Prints changes of the members, in etcdctl's formats.
import type {
  MemberAddResponse,
  MemberListResponse,
  MemberPromoteResponse,
  MemberRemoveResponse,
  MemberUpdateResponse,
  ResponseHeader,
} from "../../../transport/proto/gen/rpc.js";
import { UsageError } from "../../failures.js";
import { goJson } from "../../format/go-json.js";
import type { Format } from "./formats.js";
import { header, member } from "./json-printer.js";
import type { Output } from "./printer.js";

export interface MemberPrinter {
  added(response: MemberAddResponse): Output;
  removed(response: MemberRemoveResponse, id: bigint): Output;
  updated(response: MemberUpdateResponse, id: bigint): Output;
  promoted(response: MemberPromoteResponse, id: bigint): Output;
}

/** Like Go's `%16x`. */
export function idText(id: bigint): string {
  return id.toString(16).padStart(16);
}

const clusterText = (of: ResponseHeader | undefined): string => idText(of?.clusterId ?? 0n);

const simplePrinter: MemberPrinter = {
  added: (response) => {
    const as = response.member!.isLearner ? "as learner " : "";
    return [`Member ${idText(response.member!.ID)} added ${as}to cluster ${clusterText(response.header)}\n`];
  },
  removed: (response, id) => [`Member ${idText(id)} removed from cluster ${clusterText(response.header)}\n`],
  updated: (response, id) => [`Member ${idText(id)} updated in cluster ${clusterText(response.header)}\n`],
  promoted: (response, id) => [`Member ${idText(id)} promoted in cluster ${clusterText(response.header)}\n`],
};

const listed = (response: MemberListResponse): Output => [
  `${goJson({ header: header(response.header), members: response.members.map(member) })}\n`,
];

const jsonPrinter: MemberPrinter = {
  added: (response) => [
    `${goJson({
      header: header(response.header),
      member: member(response.member!),
      members: response.members.map(member),
    })}\n`,
  ],
  removed: listed,
  updated: listed,
  promoted: listed,
};

/** The other formats are refused before anything is sent. */
export function memberPrinter(format: Format): MemberPrinter {
  if (format === "simple") return simplePrinter;
  if (format === "json") return jsonPrinter;
  throw new UsageError(`${format} not supported as output format`);
}
