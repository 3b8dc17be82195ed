// How a new member finds out who it is: it connects to the peer port of any member, asks instead of saying hello, and
// gets one answer. Members that use discovery ask each other the same way, and answer with cards.
// Decoding never throws; malformed bytes give null.

import { ByteReader } from "../../base/bytes.js";
import { decodeUtf8, encodeUtf8 } from "../../base/utf8.js";
import { type ClusterMember, decodeGenesis } from "../../paxos/cluster/genesis.js";
import type { ReplicaId } from "../../paxos/terms/ballot.js";
import { FRAME_KINDS, sealFrame, startFrame } from "./frame.js";
import type { Hello } from "./handshake.js";

/** The largest answer: a genesis and the addresses of all members. */
export const MAX_ANSWER_BYTES = 1 << 20;

export interface Inquiry {
  /** `host:port` at which the other members reach the new one. */
  readonly address: string;
  /** Of its data directory, if it has one: it may have started before. */
  readonly diskId?: string | undefined;
  /** The name under which it starts, if it has one. */
  readonly name?: string | undefined;
  /** From a member that uses discovery. Others ignore it. */
  readonly discovery?: Search | undefined;
}

export interface Search {
  readonly token: string;
  /** The id of the cluster whose leader is to admit the sender. */
  readonly enters?: string | undefined;
  readonly peerUrls?: readonly string[] | undefined;
  /** Only these runs may admit the sender or assign it an id (G10). A new member without it is too old. */
  readonly trusts?: readonly number[] | undefined;
  /** A sender that runs in a cluster. It leaves `address` empty, because 0.3.0 would connect to a copy there. */
  readonly from?: { readonly address: string; readonly run: number } | undefined;
}

/** What a member that uses discovery says about itself. */
export interface PeerInfo {
  readonly name: string;
  readonly address: string;
  readonly diskId: string;
  readonly token: string;
  /** Its option `shards`, if it has that. */
  readonly shards?: number | undefined;
  /** The addresses of other members. */
  readonly knows: readonly string[];
  /** The addresses that its own settings named last. Release 0.3.0 does not tell them. */
  readonly listed?: readonly string[];
  /** Of the cluster in which it runs, or that it has seen. */
  readonly clusterId?: string;
  /** `leader` is 0 if it knows none. `refusal`: why it has not admitted the member that asks. */
  readonly running?: {
    readonly replica: ReplicaId;
    readonly leader: ReplicaId;
    readonly refusal?: string | undefined;
    /** The runs that it is connected to, and whether it would connect to the one that asks (G10). */
    readonly linked?: readonly number[];
    readonly trustsAsker?: boolean;
    /** It has found its original running, and takes no part (G11). */
    readonly isCopy?: boolean;
    /** The disk id of its cluster's first founder (G13). Release 0.7.0 does not tell it. */
    readonly origin?: string | undefined;
  };
  /** Until it has a place: its settings for a new cluster, in words. */
  readonly plan?: string;
  readonly pledge?: Pledge;
}

/** A genesis that a member has saved, and so the only new cluster that it will ever start with (G6). */
export type Pledge = Pick<Assignment, "clusterId" | "genesis" | "members">;

/** The place in the cluster that was reserved for the new member. */
export interface Assignment {
  readonly replica: ReplicaId;
  /** 16 hex digits. */
  readonly clusterId: string;
  readonly genesis: Uint8Array;
  /** The members with a known address, including the new one. */
  readonly members: readonly ClusterMember[];
  /** The new member has no state (W1). */
  readonly isWitness: boolean;
  /** How many the cluster has, if it has shards. */
  readonly shards?: number;
}

/** Says why the new member cannot join, and what to do about it. */
export interface JoinRefusal {
  readonly refusal: string;
  /** The cluster is formed, and has no place for this member. */
  readonly isFinal?: boolean;
}

export type Answer = { readonly place: Assignment } | { readonly card: PeerInfo } | JoinRefusal;

export type Sender = Pick<Hello, "clusterId" | "replica" | "diskId" | "run" | "knownVersion">;

export interface Silence {
  /** Why there was no answer, such as an error code. */
  readonly silence: string;
  /** The other side seems to be there, and may still answer. */
  readonly isSlow?: boolean;
}

/** `sender`: a replica of any release says hello first. */
export type Reply = (Answer | Silence) & { readonly sender?: Sender };

export function encodeInquiry(inquiry: Inquiry): Uint8Array {
  const writer = startFrame(FRAME_KINDS.inquiry);
  writer.raw(encodeUtf8(JSON.stringify(inquiry)));
  return sealFrame(writer);
}

export function decodeInquiry(payload: Uint8Array): Inquiry | null {
  const inquiry = parsed(payload.subarray(1)) as Partial<Inquiry> | null;
  if (typeof inquiry?.address !== "string") return null;
  const { address, diskId, name, discovery } = inquiry;
  const isSearch =
    typeof discovery?.token === "string" &&
    areTexts(discovery.peerUrls ?? []) &&
    Array.isArray(discovery.trusts ?? []) &&
    (discovery.from === undefined || typeof discovery.from?.address === "string");
  return {
    address,
    ...(typeof diskId === "string" && { diskId }),
    ...(typeof name === "string" && { name }),
    ...(isSearch && { discovery }),
  };
}

export function encodeAnswer(answer: Answer): Uint8Array {
  const writer = startFrame(FRAME_KINDS.answer);
  const facts = "place" in answer ? answer.place : answer;
  const holder = "place" in answer ? answer.place : "card" in answer ? answer.card.pledge : undefined;
  writer.bytes(encodeUtf8(JSON.stringify(facts, (key, value) => (key === "genesis" ? undefined : value))));
  writer.bytes(holder?.genesis ?? new Uint8Array(0));
  return sealFrame(writer);
}

export function decodeAnswer(payload: Uint8Array): Answer | null {
  const reader = new ByteReader(payload, 1);
  const facts = parsed(reader.bytes()) as Partial<Assignment & JoinRefusal & { card: PeerInfo }> | null;
  const genesis = reader.bytes().slice();
  if (reader.failed || facts === null) return null;
  if (facts.card !== undefined) return cardOf(facts.card, genesis);
  const { refusal, isFinal = false, replica, clusterId, members, isWitness = false, shards } = facts;
  if (typeof refusal === "string") return { refusal, isFinal };
  const isPlace = Number.isInteger(replica) && isClusterId(clusterId) && areMembers(members);
  if (!isPlace) return null;
  const place = { replica: replica!, clusterId: clusterId!, members: members!, genesis, isWitness };
  return { place: typeof shards === "number" ? { ...place, shards } : place };
}

function cardOf(card: Partial<PeerInfo> | null, genesis: Uint8Array): Answer | null {
  const { name, address, diskId, token, knows, listed = [], clusterId, running, pledge } = card ?? {};
  if (!areTexts([name, address, diskId, token]) || !areTexts(knows) || !areTexts(listed)) return null;
  if (!Array.isArray(running?.linked ?? [])) return null;
  if (running !== undefined && !(isClusterId(clusterId) && Number.isInteger(running?.replica))) return null;
  if (pledge === undefined) return { card: card as PeerInfo };
  const isPledge =
    isClusterId(pledge?.clusterId) && areMembers(pledge.members) && decodeGenesis(genesis) !== null;
  return isPledge ? { card: { ...(card as PeerInfo), pledge: { ...pledge, genesis } } } : null;
}

function isClusterId(text: unknown): boolean {
  return typeof text === "string" && /^[0-9a-f]{16}$/.test(text);
}

function areTexts(texts: unknown): boolean {
  return Array.isArray(texts) && texts.every((text) => typeof text === "string");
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
