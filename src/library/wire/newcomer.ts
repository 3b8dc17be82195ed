// How a new member finds out who it is: it connects to the peer port of any member, asks instead of saying hello, and
// gets one answer. Decoding never throws; malformed bytes give null.
import { ByteReader } from "../../base/bytes.js";
import { decodeUtf8, encodeUtf8 } from "../../base/utf8.js";
import type { ClusterMember } from "../../paxos/cluster/genesis.js";
import type { ReplicaId } from "../../paxos/terms/ballot.js";
import { FRAME_KINDS, sealFrame, startFrame } from "./frame.js";

/** The largest answer: a genesis and the addresses of all members. */
export const MAX_ANSWER_BYTES = 1 << 20;

export interface Inquiry {
  /** `host:port` at which the other members reach the new one. */
  readonly address: string;
  /** Of its data directory, if it has one: it may have started before. */
  readonly diskId?: string | undefined;
  /** The name under which it starts, if it has one. Release 0.2.0 neither sends nor reads it. */
  readonly name?: string | undefined;
}

/** The place in the cluster that was reserved for the new member. */
export interface Place {
  readonly replica: ReplicaId;
  /** 16 hex digits. */
  readonly clusterId: string;
  readonly genesis: Uint8Array;
  /** The members with a known address, including the new one. */
  readonly members: readonly ClusterMember[];
  /** The new member has no state (W1). */
  readonly isWitness: boolean;
}

/** Says why the new member cannot join, and what to do about it. */
export interface PlaceRefusal {
  readonly refusal: string;
  /** The cluster is formed, and has no place for this member. */
  readonly isFinal?: boolean;
}

export type Answer = { readonly place: Place } | PlaceRefusal;

export function encodeInquiry(inquiry: Inquiry): Uint8Array {
  const writer = startFrame(FRAME_KINDS.inquiry);
  writer.raw(encodeUtf8(JSON.stringify(inquiry)));
  return sealFrame(writer);
}

export function decodeInquiry(payload: Uint8Array): Inquiry | null {
  const inquiry = parsed(payload.subarray(1)) as Partial<Inquiry> | null;
  if (typeof inquiry?.address !== "string") return null;
  const { address, diskId, name } = inquiry;
  return {
    address,
    ...(typeof diskId === "string" && { diskId }),
    ...(typeof name === "string" && { name }),
  };
}

export function encodeAnswer(answer: Answer): Uint8Array {
  const writer = startFrame(FRAME_KINDS.answer);
  const { genesis, ...facts } = "place" in answer ? answer.place : { ...answer, genesis: new Uint8Array(0) };
  writer.bytes(encodeUtf8(JSON.stringify(facts)));
  writer.bytes(genesis);
  return sealFrame(writer);
}

export function decodeAnswer(payload: Uint8Array): Answer | null {
  const reader = new ByteReader(payload, 1);
  const facts = parsed(reader.bytes()) as Partial<Place & PlaceRefusal> | null;
  const genesis = reader.bytes().slice();
  if (reader.failed || facts === null) return null;
  const { refusal, isFinal = false, replica, clusterId, members, isWitness = false } = facts;
  if (typeof refusal === "string") return { refusal, isFinal };
  const isPlace = Number.isInteger(replica) && /^[0-9a-f]{16}$/.test(clusterId ?? "") && areMembers(members);
  if (!isPlace) return null;
  return { place: { replica: replica!, clusterId: clusterId!, members: members!, genesis, isWitness } };
}

function areMembers(members: unknown): boolean {
  return (
    Array.isArray(members) &&
    members.every((member) => Number.isInteger(member?.id) && typeof member.address === "string")
  );
}

function parsed(bytes: Uint8Array): unknown {
  try {
    return JSON.parse(decodeUtf8(bytes) ?? "");
  } catch {
    return null;
  }
}
