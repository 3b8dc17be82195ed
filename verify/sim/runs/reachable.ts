// What every full campaign must have reached at least once ("sometimes" assertions): if something never happens in any
// run, the campaign has not tested it. A campaign that misses one of these fails.
import type { PeerMessage } from "../../../src/library/wire/peer-message.js";
import { ALL_FAULTS } from "../faults/all-faults.js";

type MessageKind = Exclude<PeerMessage["kind"], "genesis">;

/** With this many seeds, everything is reached with a wide margin. */
export const FULL_CAMPAIGN = 300;

/** Where each kind of message arrives. It is a record, so that a new kind does not compile without an entry. */
const ARRIVES: Readonly<Record<MessageKind, readonly ("leader" | "follower")[]>> = {
  prepare: ["leader", "follower"],
  promise: ["leader", "follower"],
  accept: ["leader", "follower"],
  accepted: ["leader", "follower"],
  reject: ["leader", "follower"],
  heartbeat: ["leader", "follower"],
  heartbeatAck: ["leader", "follower"],
  canvass: ["leader", "follower"],
  canvassReply: ["leader", "follower"],
  learn: ["leader", "follower"],
  learned: ["leader", "follower"],
  forward: ["leader", "follower"],
  forwarded: ["follower"],
  readIndex: ["leader", "follower"],
  readIndexReply: ["follower"],
  transfer: ["follower"],
  question: ["leader"],
  answer: ["follower"],
  snapshotOffer: ["follower"],
  snapshotRequest: ["leader", "follower"],
  snapshotChunk: ["follower"],
};

const EVENTS = [
  "a few states rot alike",
  "a guarded write comes too late",
  "a guarded write takes effect",
  "a lease expires",
  "a lease is renewed",
  "a learner is promoted",
  "a member is added",
  "a member is removed",
  "a member is replaced",
  "a member moves",
  "a slow watch goes on",
  "a watch ends at a compaction",
  "a witness is replaced",
  "a witness keeps a snapshot",
  "a client repeats a write",
  "a fenced replica has the state of the majority",
  "EIO of a lost sector",
  "EIO on read",
  "EIO on sync",
  "EIO on write",
  "a release that is too old stops",
  "a removed member stops",
  "a replica stops at an i/o error",
  "a bit flip in a promise",
  "an unreadable promise",
  "an unreadable sector of a snapshot",
  "a bit flip in a snapshot",
  "bit flips in the log",
  "client told CLOSED",
  "client told NO_SPACE",
  "client told OUTCOME_UNKNOWN",
  "client told UNAVAILABLE",
  "cut chained",
  "cut constrained",
  "cut quorum-loss",
  "cut random",
  "client told that the machine refuses",
  "crash as a snapshot is installed",
  "dropped write",
  "free slots heal",
  "handshake refused",
  "installation of a snapshot",
  "misdirected write",
  "most states rot alike",
  "one state rots",
  "progress of a watch",
  "probe another way to the leader",
  "probe connections reset",
  "probe crash of the leader",
  "probe damaged records",
  "probe death with a last word",
  "probe death with holes",
  "probe hidden end",
  "probe orderly stop of the leader",
  "probe restart of those that follow",
  "probe silence of the leader",
  "probe transfer",
  "probe votes under a snapshot",
  "recovery finds a watermark",
  "recovery finds faulty slots",
  "recovery finds learned values after a gap",
  "recovery finds nothing",
  "recovery finds votes",
  "revisions compacted",
  "ruined sectors of the log",
  "shadow recovery of a damaged vote",
  "shadow recovery of a whole disk",
  "shadow recovery of lost writes",
  "states rot, each in its own way",
  "told compact",
  "told diverged",
  "told divided",
  "told full",
  "told memberships",
  "told readReady",
  "told settled",
  "told serveLog",
  "told serveSnapshot",
  "transfer done",
  "transfer failed",
  "unreadable sectors of the log",
  "votes under a snapshot",
  "wiped after it joined",
  "wiped before it joined",
];

export function reachable(): string[] {
  const kinds = Object.keys(ARRIVES) as MessageKind[];
  return [
    ...ALL_FAULTS.map(({ name }) => `fault ${name}`),
    ...kinds.flatMap((kind) => ARRIVES[kind].map((role) => `${kind} at a ${role}`)),
    ...kinds.filter((kind) => !isRare(kind)).flatMap((kind) => [`lost ${kind}`, `doubled ${kind}`]),
    ...EVENTS,
  ];
}

/** Snapshots are sent so rarely that 300 seeds may not lose any of their messages. */
function isRare(kind: MessageKind): boolean {
  return kind.startsWith("snapshot");
}
