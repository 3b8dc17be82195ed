// Genesis: the members and settings that a cluster starts with. Every first replica saves it before its first vote
// (G1). It depends only on the configuration and the disks involved, so all replicas compute the same bytes.
import { assert } from "../../base/assert.js";
import { ByteReader, ByteWriter, bytesEqual } from "../../base/bytes.js";
import { sha256 } from "../../base/sha256.js";
import { decodeUtf8, encodeUtf8 } from "../../base/utf8.js";
import type { ReplicaId } from "../terms/ballot.js";
import { Memberships, membershipOf, withWitness } from "../terms/membership.js";
import { majoritySizes, type QuorumRule, ruleOf, sizesRefusal } from "../terms/quorum-sizes.js";

/**
 * The newest format version of a genesis, and of the bytes from which the cluster id is computed. Version 1 has no
 * quorum sizes. It is still written where quorums are majorities, so that releases that know nothing else can read it.
 */
export const GENESIS_FORMAT = 2;
const MAJORITY_FORMAT = 1;
const CHECKSUM_BYTES = 8;
const MAX_MEMBERS = 1024;
export const DEFAULT_ALPHA = 64;
/** How many slots apart the digests of the state are. */
export const DEFAULT_DIGEST_INTERVAL = 1024;

export interface GenesisMember {
  readonly id: ReplicaId;
  /** 32 hex digits. */
  readonly diskId: string;
}

export interface Genesis {
  readonly token: string;
  /** Sorted by id. */
  readonly members: readonly GenesisMember[];
  readonly alpha: number;
  readonly quorum: QuorumRule;
  readonly digestInterval: number;
  /** The member that has no state (W1), if there is one. */
  readonly witness?: ReplicaId;
}

export interface ClusterMember {
  readonly id: ReplicaId;
  /** `host:port`, at which the other replicas reach it. */
  readonly address: string;
  /** A name given by the operators. Not part of the cluster id. */
  readonly name?: string;
}

/** The configuration of every first replica, before it knows the disk ids of the others. */
export interface ClusterConfig {
  readonly token: string;
  readonly members: readonly ClusterMember[];
  readonly alpha: number;
  readonly quorum: QuorumRule;
  readonly digestInterval: number;
  /** The member that has no state (W1), if there is one. */
  readonly witness?: ReplicaId;
}

/** The configuration with defaults for the settings that operators are not asked for. */
export function defaultConfig(
  token: string,
  members: ClusterConfig["members"],
  quorum: QuorumRule = "majority",
  witness?: ReplicaId,
): ClusterConfig {
  return {
    token,
    members: [...members].sort((a, b) => a.id - b.id),
    alpha: DEFAULT_ALPHA,
    quorum,
    digestInterval: DEFAULT_DIGEST_INTERVAL,
    ...(witness === undefined ? {} : { witness }),
  };
}

/** 16 hex digits. Replicas with different cluster ids refuse each other at the handshake. */
export function clusterIdOf(config: ClusterConfig): string {
  const writer = new ByteWriter();
  writeSettings(writer, config, config.members.length);
  const members = [...config.members].sort((a, b) => a.id - b.id);
  writer.varint(members.length);
  for (const member of members) {
    writer.varint(member.id);
    writer.bytes(encodeUtf8(member.address));
  }
  return toHex(sha256(writer.finish()).subarray(0, 8));
}

/** The id of a cluster that its members have found by discovery: no settings say who they are. */
export function genesisIdOf(genesis: Uint8Array): string {
  return toHex(sha256(genesis).subarray(0, 8));
}

/**
 * The configuration of a cluster that starts from a backup; `sum` is the backup's checksum in hex. It becomes part of
 * the token, so replicas that start from different states belong to different clusters and refuse each other.
 */
export function restoredConfig(config: ClusterConfig, sum: string): ClusterConfig {
  return { ...config, token: restoredToken(config.token, sum) };
}

export function restoredToken(token: string, sum: string): string {
  return `${token}, restored from ${sum}`;
}

/** Whether the cluster with this token has started from a backup or a file. */
export function isRestoredToken(token: string): boolean {
  return token.includes(restoredToken("", ""));
}

/** The genesis for replicas with these disks; `diskIds` must name one for every member. */
export function makeGenesis(config: ClusterConfig, diskIds: ReadonlyMap<ReplicaId, string>): Genesis {
  const members = config.members
    .map(({ id }) => ({ id, diskId: diskIds.get(id) ?? "" }))
    .sort((a, b) => a.id - b.id);
  for (const member of members) assert(member.diskId !== "", "genesis names a disk for every member");
  const { token, alpha, quorum, digestInterval, witness } = config;
  return { token, members, alpha, quorum, digestInterval, ...(witness === undefined ? {} : { witness }) };
}

export function membershipsOf({ members, quorum, alpha, witness }: Genesis): Memberships {
  const disks = members.map(({ diskId }) => diskId);
  const ids = members.map(({ id }) => id);
  return new Memberships({ ...withWitness(membershipOf(ids, quorum), witness), disks }, alpha);
}

export function encodeGenesis(genesis: Genesis): Uint8Array {
  const writer = new ByteWriter();
  writeSettings(writer, genesis, genesis.members.length);
  writer.varint(genesis.members.length);
  for (const member of genesis.members) {
    writer.varint(member.id);
    writer.bytes(encodeUtf8(member.diskId));
  }
  writer.raw(sha256(writer.finish()).slice(0, CHECKSUM_BYTES));
  return writer.finish();
}

/**
 * The format version of an intact genesis, even if unknown to this program; null if the bytes are not an intact
 * genesis.
 */
export function genesisFormatOf(bytes: Uint8Array): number | null {
  const end = bytes.length - CHECKSUM_BYTES;
  if (end < 1) return null;
  const isIntact = bytesEqual(
    sha256(bytes.subarray(0, end)).subarray(0, CHECKSUM_BYTES),
    bytes.subarray(end),
  );
  return isIntact ? bytes[0]! : null;
}

/** Returns null if the bytes are not a valid genesis. */
export function decodeGenesis(bytes: Uint8Array): Genesis | null {
  const end = bytes.length - CHECKSUM_BYTES;
  if (end < 0) return null;
  const content = bytes.subarray(0, end);
  if (!bytesEqual(sha256(content).subarray(0, CHECKSUM_BYTES), bytes.subarray(end))) return null;
  const reader = new ByteReader(content);
  const format = reader.u8();
  const token = decodeUtf8(reader.bytes());
  const alpha = reader.varint();
  const accept = format === MAJORITY_FORMAT ? reader.u8() : reader.varint();
  const prepare = format === MAJORITY_FORMAT ? accept : reader.varint();
  const witness = format === MAJORITY_FORMAT ? 0 : reader.varint();
  const digestInterval = reader.varint();
  const count = reader.varint();
  if (reader.failed || format < 1 || format > GENESIS_FORMAT || token === null || alpha < 1) return null;
  if (count < 1 || count > MAX_MEMBERS) return null;
  if (format === MAJORITY_FORMAT ? accept !== 0 : sizesRefusal(count, { accept, prepare }) !== null)
    return null;
  const quorum = format === MAJORITY_FORMAT ? "majority" : ruleOf(count, { accept, prepare });
  const members: GenesisMember[] = [];
  for (let i = 0; i < count; i += 1) {
    const id = reader.varint();
    const diskId = decodeUtf8(reader.bytes());
    const last = members.at(-1)?.id ?? 0;
    if (reader.failed || diskId === null || diskId === "" || id <= last || id > 65535) return null;
    members.push({ id, diskId });
  }
  if (!reader.atEnd || (witness !== 0 && !members.some(({ id }) => id === witness))) return null;
  return { token, members, alpha, quorum, digestInterval, ...(witness === 0 ? {} : { witness }) };
}

function writeSettings(writer: ByteWriter, settings: Omit<ClusterConfig, "members">, members: number): void {
  const { quorum, witness = 0 } = settings;
  const isPlain = quorum === "majority" && witness === 0;
  writer.u8(isPlain ? MAJORITY_FORMAT : GENESIS_FORMAT);
  writer.bytes(encodeUtf8(settings.token));
  writer.varint(settings.alpha);
  if (isPlain) writer.u8(0);
  else {
    const { accept, prepare } = quorum === "majority" ? majoritySizes(members) : quorum;
    writer.varint(accept);
    writer.varint(prepare);
    writer.varint(witness);
  }
  writer.varint(settings.digestInterval);
}

export function toHex(bytes: Uint8Array): string {
  let text = "";
  for (const byte of bytes) text += byte.toString(16).padStart(2, "0");
  return text;
}
