// What a campaign of the simulated server must have seen at least once, by the feature that it shows at work.
// docs/internals/verification.md has a row for each feature.

import { ARCHIVE_SITUATIONS } from "../archive/situations.js";
import { LASTING_FAULTS, RESTORE_SITUATIONS, SLOT_PAUSES } from "../world/situations.js";

export const SITUATIONS = {
  discovery: [
    "a discovered cluster is whole in the end",
    "a disk is lost while the cluster forms",
    "a member takes the place of its lost disk",
    "a member that stays away is replaced",
    "a majority is lost, and the others wait",
    "a cluster that was seen disappears",
    "all addresses change at once",
    "as many disks are lost as a new cluster needs",
    "twice as many machines start as a cluster needs",
  ],
  "rolling replacement": [
    "a new machine starts before the old one stops",
    "a new machine starts after the old one is gone",
    "more members stop in order than a cluster could lose",
    "a member that had lost its vote gets it back",
  ],
  "copies of disks": [
    "copies run as a cluster of their own",
    "a copy gets the former address of an original",
    "a member runs twice",
    "an old copy of a disk stays out, and the right disk comes back",
    "a later snapshot fits the history of the earlier ones",
    "a member with another history comes back by itself",
    "a member with another history is replaced",
    "a witness decides between two histories",
  ],
  "a restore step that stays in the settings": RESTORE_SITUATIONS,
  "changes of members": [
    "a cluster of listed members is whole in the end",
    "an operator replaces a member",
    "an operator promotes a learner",
    "an operator removes a member",
  ],
  "replacement of a lost disk": [
    "a refused member joins once it is replaced",
    "an ousted member sets acknowledged writes aside",
    "a member crashes while it sets its data aside",
  ],
  witnesses: ["a cluster with a witness is whole in the end"],
  upgrades: ["a cluster is upgraded while it serves"],
  "users and rights": [
    "a write is allowed to a user",
    "a write is denied",
    "a read is allowed to a user",
    "a read is denied",
    "a watch ends with its right",
    "a user logs in again",
    "a certificate names a user",
    "a stranger calls a member that joins",
    "a stranger calls a member that restarts",
    "a certificate's watch outlasts the start of authentication",
    "a waiting lock ends with its right",
  ],
  quota: ["a write is refused by the quota", "a full store takes writes again", "the live bytes are counted"],
  "limits of users": ["a user has too many leases"],
  "scheduled backups": [
    "a scheduled backup is restored",
    "a client's backup is restored",
    "a member stops while the store of backups hangs",
    "a cluster serves with an alarm while it cannot save backups",
  ],
  "automatic compaction": [
    "the history is compacted automatically",
    "a read of a compacted revision is refused",
  ],
  "streamed lists": [
    "a slow client reads a list in several pieces",
    "a list goes on after its revision is compacted",
    "a stream of several messages is read",
  ],
  "deletes of ranges": ["a range of keys is deleted", "a command pauses"],
  watches: [
    "a watch resumes at another member",
    "a watch ends at a compaction",
    "a watch reports its progress",
    "a watch gets the put that was sent right after it",
    "a watch is created without a majority",
  ],
  "leases and locks": ["a lease is renewed", "a lease expires", "a lease is revoked", "a lock is taken"],
  sessions: ["a write is repeated in its session"],
  priorities: ["the member with the highest priority takes over"],
  "leader leases": ["a read is answered while the leader has a lease"],
  "`maxAgeMs`": ["a read with maxAgeMs is behind"],
  "orderly stops": [
    "a member stops in order",
    "a leader stops in order",
    "a stopping follower answers a call",
    "a stopping leader answers a call",
    "a call outlasts the handover of a stopping leader",
  ],
  "the log archive": ARCHIVE_SITUATIONS,
  "snapshots between members": ["a member installs a snapshot"],
  "repair of a store": ["a member restarts to rebuild its store"],
  "lasting faults": [...LASTING_FAULTS, SLOT_PAUSES],
  "full disks and memory": [
    "a member has a full disk",
    "the leader restarts beside a full disk",
    "a write is refused for lack of memory",
  ],
} as const;

export type Situation = (typeof SITUATIONS)[keyof typeof SITUATIONS][number];
