// The roster: who belongs to the cluster, where each member is, and which version of the protocol all of them
// understand. Who votes is decided by `membership.ts` alone. The roster is one register in the log: a value replaces it
// as a whole, and names the one that it replaces. If another came first, it has no effect. So only the leader's program
// decides what changes, and executing a value is the same in every release.

import { ByteReader, ByteWriter } from "../../base/bytes.js";
import { SINCE } from "../../base/protocol-versions.js";
import { decodeUtf8, encodeUtf8 } from "../../base/utf8.js";
import type { ReplicaId, Slot } from "../terms/ballot.js";
import type { LeaseTerms } from "../terms/lease-terms.js";
import { KIND_ROSTER, type Value } from "../terms/value.js";
import type { BackupRecord } from "./backup-record.js";
import type { Genesis } from "./genesis.js";

const FORMAT = 1;

/**
 * What a member is to become: a voter once it has caught up, a learner, or none at all. A member that is `gone` is
 * dropped from the roster once it does not vote any more.
 */
export type MemberGoal = "voter" | "learner" | "gone";

/** What a member's options say about leadership. A lease of 0 ms is none. */
export interface LeaderOptions {
  readonly lease?: LeaseTerms;
  readonly priority?: number;
}

export interface Member {
  readonly id: ReplicaId;
  /** The disk that the id belongs to, 32 hex digits; missing until the member has started for the first time. */
  readonly diskId?: string;
  /** Chosen by the operators. */
  readonly name?: string;
  /** `host:port` for the other members; missing until the member has told it. */
  readonly address?: string;
  /** The same as a URL, and the URLs for clients, as the server advertises them. */
  readonly peerUrls?: readonly string[];
  readonly clientUrls?: readonly string[];
  /** `StateMachine.engine` at its last start. */
  readonly engine?: string;
  readonly goal: MemberGoal;
  /** The member whose vote it takes over when it becomes a voter. */
  readonly replaces?: ReplicaId;
  /** It has no state (W1). A member that replaces a witness is one, too. */
  readonly isWitness?: boolean;
  /** It has said that it stops in order, and has not been back since (G9). */
  readonly isStopping?: boolean;
  /** It has once lost its vote because it was away (G9). */
  readonly wasVoter?: boolean;
  /** Leadership moves to the highest (E7). Missing: 0. */
  readonly priority?: number;
  /** Its options at its last start, so that a restart with the same ones undoes no later change. */
  readonly startedWith?: LeaderOptions;
}

export interface Roster {
  /** For the next new member. An id is never used twice, so lower ones that are not listed were removed. */
  readonly nextId: ReplicaId;
  /** The protocol version that every member understands, so everything new since then may be used. */
  readonly version: number;
  /** Sorted by id. */
  readonly members: readonly Member[];
  /** The leases that leaders ask for (R2). Missing: none. */
  readonly lease?: LeaseTerms;
  /** Missing until the first scheduled backup. */
  readonly backups?: BackupRecord;
}

/** A roster that was chosen, and its bytes, which later versions may have extended. */
export interface SavedRoster {
  readonly slot: Slot;
  readonly bytes: Uint8Array;
  readonly roster: Roster;
}

/** The roster of a cluster in which none has been saved yet. */
export function firstRoster({ members, witness }: Genesis): Roster {
  return {
    nextId: members.at(-1)!.id + 1,
    version: SINCE.rosters,
    members: members.map(({ id, diskId }) => ({
      id,
      diskId,
      goal: "voter",
      ...(id === witness ? { isWitness: true } : {}),
    })),
  };
}

/** The one of `voters` that is a witness. */
export function witnessAmong({ members }: Roster, voters: readonly ReplicaId[]): ReplicaId | undefined {
  return members.find(({ id, isWitness }) => isWitness === true && voters.includes(id))?.id;
}

/** The members that have named their engine, if they have named different ones; otherwise none. */
export function withMixedEngines({ members }: Roster): readonly Member[] {
  const named = members.filter(({ engine, goal }) => engine !== undefined && goal !== "gone");
  return named.some(({ engine }) => engine !== named[0]!.engine) ? named : [];
}

/** The protocol version that every member understands. */
export function versionInForce(saved: SavedRoster | null): number {
  return saved?.roster.version ?? SINCE.rosters;
}

/** Whether `replica` was a member, or was to become one, and is not any more. */
export function wasRemoved({ nextId, members }: Roster, replica: ReplicaId): boolean {
  return replica < nextId && !members.some(({ id }) => id === replica);
}

/** `replaces`: the slot of the roster that is replaced; 0 if there is none. */
export function encodeRoster(replaces: Slot, roster: Roster): Value {
  const writer = ByteWriter.forShort();
  writer.u8(KIND_ROSTER);
  writer.u8(FORMAT);
  writer.varint(replaces);
  writer.bytes(encodeUtf8(JSON.stringify(roster)));
  return writer.take();
}

/** The roster after `value` was chosen in `slot`: the same object unless it is a roster that has an effect. */
export function rosterAfter(saved: SavedRoster | null, slot: Slot, value: Value): SavedRoster | null {
  // This is called for every slot, and there is hardly ever a roster.
  if (value[0] !== KIND_ROSTER) return saved;
  if (value[1] !== FORMAT) return saved;
  const reader = new ByteReader(value, 2);
  const replaces = reader.varint();
  const bytes = reader.bytes().slice();
  if (reader.failed || !reader.atEnd || replaces !== (saved?.slot ?? 0)) return saved;
  const roster = rosterIn(bytes);
  return roster === null ? saved : { slot, bytes, roster };
}

/** Null if the bytes are not a roster. Fields that this version does not know are kept. */
export function rosterIn(bytes: Uint8Array): Roster | null {
  const text = decodeUtf8(bytes);
  let value: Roster;
  try {
    value = JSON.parse(text ?? "");
  } catch {
    return null;
  }
  const isRoster =
    Number.isSafeInteger(value?.nextId) &&
    Number.isSafeInteger(value.version) &&
    Array.isArray(value.members) &&
    value.members.every((member) => Number.isSafeInteger(member?.id) && typeof member.goal === "string");
  return isRoster ? value : null;
}
