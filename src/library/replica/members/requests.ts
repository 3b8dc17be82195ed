// What members ask the leader about the membership, and its answers, as JSON: they are rare, and later releases can add
// fields. What callers pass is checked first, and each error names the value and what was expected.
import { checkKnown } from "../../../base/known-options.js";
import { decodeUtf8, encodeUtf8 } from "../../../base/utf8.js";
import type { BackupRecord } from "../../../paxos/cluster/backup-record.js";
import type { LeaderOptions, Member } from "../../../paxos/cluster/roster.js";
import type { ReplicaId } from "../../../paxos/terms/ballot.js";
import {
  type GivenQuorums,
  majoritySizes,
  type QuorumSizes,
  ruleOf,
} from "../../../paxos/terms/quorum-sizes.js";
import { Unavailable } from "../calls/errors.js";
import type { LeaderLease } from "./leader-settings.js";
import { MemberError, type MemberErrorCode } from "./member-error.js";

export interface NewMember {
  /** At which the other replicas reach it. */
  readonly address: string;
  readonly name?: string | undefined;
  /** It gets no vote until `promoteMember` is called. */
  readonly learner?: boolean | undefined;
  /** The id of the member whose vote it takes over. That member is then removed. */
  readonly replaces?: number | undefined;
  readonly peerUrls?: readonly string[] | undefined;
}

/** A member that has found its cluster by discovery, and asks for a place. */
export interface Entrant extends NewAddress {
  readonly name: string;
  readonly diskId: string;
  /** The settings name it as the witness. That counts if it replaces no member, and the cluster has no witness. */
  readonly isWitness: boolean;
}

export interface NewAddress {
  readonly address: string;
  readonly peerUrls?: readonly string[] | undefined;
}

/** What a member says about itself. */
export type Introduction = Pick<
  Member,
  "id" | "diskId" | "name" | "address" | "peerUrls" | "clientUrls" | "engine"
>;

export type About = Omit<Introduction, "id" | "diskId" | "engine">;

/**
 * `again`: an earlier attempt may have had its effect, so that the request is not refused because of it. A member that
 * was added by it has an id from `again` on.
 */
export type ChangeRequest =
  | { readonly kind: "add"; readonly member: NewMember; readonly again?: ReplicaId }
  /** Never sent to another member. */
  | { readonly kind: "enter"; readonly entrant: Entrant }
  | { readonly kind: "promote"; readonly id: ReplicaId; readonly again?: ReplicaId }
  /** `leastVoters`: it is refused if the member votes, and fewer would be left. */
  | {
      readonly kind: "remove";
      readonly id: ReplicaId;
      readonly leastVoters?: number | undefined;
      readonly again?: ReplicaId;
    }
  | { readonly kind: "update"; readonly id: ReplicaId; readonly to: NewAddress }
  /** The answer is 0 until the voters fit that, and are settled (G9). Only to a leader that knows version 6. */
  | { readonly kind: "announce"; readonly id: ReplicaId; readonly isStopping: boolean }
  | LeaderRequest
  /** Has no effect unless the record is the next one. Only from protocol version 7 on. */
  | { readonly kind: "backups"; readonly record: BackupRecord }
  /** `sizes` follow from `given` and the voters that the caller knows. */
  | { readonly kind: "quorums"; readonly sizes: QuorumSizes; readonly given?: GivenQuorums };

/** Only from protocol version 5 on. `options`: a member was started with them. */
export type LeaderRequest =
  | { readonly kind: "lease"; readonly terms: LeaderLease }
  | { readonly kind: "priority"; readonly id: ReplicaId; readonly priority: number }
  | { readonly kind: "options"; readonly id: ReplicaId; readonly options: LeaderOptions };

export function sizesFor(voters: number, given: GivenQuorums): QuorumSizes {
  const rule = ruleOf(voters, given);
  return rule === "majority" ? majoritySizes(voters) : rule;
}

export type MemberRequest = ChangeRequest | { readonly kind: "introduce"; readonly member: Introduction };

/** `id`: the member that the request was about. For an introduction, it is 0 if the member has to repeat it. */
export type MemberAnswer =
  | { readonly id: ReplicaId }
  | { readonly refusal: MemberErrorCode | "UNAVAILABLE"; readonly message: string };

export function encodeRequest(request: MemberRequest): Uint8Array {
  return encodeUtf8(JSON.stringify(request));
}

/** From another member of the cluster, so it has the right form. */
export function decodeRequest(bytes: Uint8Array): MemberRequest {
  return JSON.parse(decodeUtf8(bytes) ?? "");
}

export function encodeAnswer(answer: MemberAnswer): Uint8Array {
  return encodeUtf8(JSON.stringify(answer));
}

/** Throws the `MemberError` or `Unavailable` if the request was refused. */
export function decodeAnswer(bytes: Uint8Array): ReplicaId {
  const answer: MemberAnswer = JSON.parse(decodeUtf8(bytes) ?? "");
  if (!("refusal" in answer)) return answer.id;
  const { refusal, message } = answer;
  throw refusal === "UNAVAILABLE" ? new Unavailable(message) : new MemberError(refusal, message);
}

/** Throws a `TypeError` if the replicas could not connect to such an address. */
export type CheckAddress = (address: string) => void;

export function checkNewMember(member: NewMember, checkAddress?: CheckAddress): void {
  checkKnown("addMember", member, ["address", "name", "learner", "replaces", "peerUrls"]);
  const { name = "", learner = false, replaces = 1 } = member;
  checkPlace(member, checkAddress);
  if (typeof name !== "string") throw new TypeError(`name must be a string, not ${JSON.stringify(name)}`);
  if (typeof learner !== "boolean") {
    throw new TypeError(`learner must be true or false, not ${JSON.stringify(learner)}`);
  }
  checkId(replaces, "replaces");
}

export function checkNewAddress(to: NewAddress, checkAddress?: CheckAddress): void {
  checkKnown("updateMember", to, ["address", "peerUrls"]);
  checkPlace(to, checkAddress);
}

function checkPlace({ address, peerUrls = [] }: NewAddress, checkAddress?: CheckAddress): void {
  if (typeof address !== "string" || address === "") {
    throw new TypeError(`address must be the address of the member, not ${JSON.stringify(address)}`);
  }
  checkAddress?.(address);
  if (!Array.isArray(peerUrls) || peerUrls.some((url) => typeof url !== "string")) {
    throw new TypeError(`peerUrls must be an array of URLs, not ${JSON.stringify(peerUrls)}`);
  }
}

export function checkId(id: unknown, what: string): void {
  if (Number.isSafeInteger(id)) return;
  throw new TypeError(`${what} must be the id of a member, a number, not ${JSON.stringify(id)}`);
}
