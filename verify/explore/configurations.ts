// What `npm run explore` explores: small configurations of the real core, each completely. docs/internals/exploring.md
// says what they leave out so that the exploration ends.
import { DecreeSpace } from "./decree-space.js";
import { PaxosSpace } from "./paxos-space.js";
import { ReadSpace } from "./read-space.js";
import type { Space } from "./search.js";

export interface Configuration<Explored = Space> {
  readonly name: string;
  /** A sentence without its full stop. */
  readonly what: string;
  readonly space: () => Explored;
}

const TWO_BALLOTS = { replicas: 3, candidates: 2, ballots: 2, slots: 1, crashes: 0 };

export const CONFIGURATIONS: readonly Configuration[] = [
  {
    name: "single-decree",
    what: "3 acceptors, 2 proposers with 3 ballots, loss and duplication, one crash and restart of each of the five",
    space: () => new DecreeSpace({ acceptors: 3, attempts: [2, 1], crashes: 1 }),
  },
  {
    name: "multi-paxos",
    what: "3 replicas, 2 ballots, 2 slots, loss and duplication, one crash and restart of one of the three",
    space: () => new PaxosSpace({ replicas: 3, candidates: 2, ballots: 2, slots: 2, crashes: 1 }),
  },
  {
    name: "multi-paxos-hidden-end",
    what: "3 replicas, 3 ballots, 1 slot, and one of the three starts again with the end of its log damaged",
    space: () =>
      new PaxosSpace({ replicas: 3, candidates: 2, ballots: 3, slots: 1, crashes: 1, mayHide: true }),
  },
];

/** Smaller versions of the same: they take seconds and still reveal most bugs. */
export const SMALL_CONFIGURATIONS: readonly Configuration[] = [
  {
    name: "single-decree-small",
    what: "3 acceptors, 2 proposers with 3 ballots, loss and duplication, no crash",
    space: () => new DecreeSpace({ acceptors: 3, attempts: [2, 1], crashes: 0 }),
  },
  {
    name: "multi-paxos-one-slot",
    what: "3 replicas, 2 ballots, 1 slot, loss and duplication, one crash and restart of one of the three",
    space: () => new PaxosSpace({ replicas: 3, candidates: 2, ballots: 2, slots: 1, crashes: 1 }),
  },
  {
    name: "multi-paxos-hidden-end-small",
    what: "3 replicas, 2 ballots, 1 slot, and one of the three starts again with the end of its log damaged",
    space: () =>
      new PaxosSpace({ replicas: 3, candidates: 2, ballots: 2, slots: 1, crashes: 1, mayHide: true }),
  },
  {
    name: "one-accepts",
    what: "3 replicas of which 1 is enough to accept and all 3 prepare, 2 ballots, 1 slot, one crash and restart",
    space: () => {
      const quorums = { accept: 1, prepare: 3 };
      return new PaxosSpace({ replicas: 3, quorums, candidates: 2, ballots: 2, slots: 1, crashes: 1 });
    },
  },
  {
    name: "one-prepares",
    what: "3 replicas of which 1 is enough to prepare and all 3 accept, 2 ballots, 1 slot, no crash",
    space: () => {
      const quorums = { accept: 3, prepare: 1 };
      return new PaxosSpace({ replicas: 3, quorums, candidates: 2, ballots: 2, slots: 1, crashes: 0 });
    },
  },
  {
    name: "two-and-a-witness",
    what: "2 replicas and a witness, 2 ballots, 1 slot, loss and duplication, one crash and restart of one of the three",
    space: () => new PaxosSpace({ replicas: 3, witness: 3, candidates: 2, ballots: 2, slots: 1, crashes: 1 }),
  },
  {
    name: "no-room-for-votes",
    what: "3 replicas that decline to vote after a gap, 2 ballots, 2 slots, loss and duplication, no crash",
    space: () =>
      new PaxosSpace({ replicas: 3, maxVotes: 0, candidates: 2, ballots: 2, slots: 2, crashes: 0 }),
  },
  {
    name: "follower-learns",
    what: "3 replicas whose followers count the leader's vote, 2 ballots, 1 slot, one crash and restart",
    space: () => new PaxosSpace({ ...TWO_BALLOTS, hasCallers: true, crashes: 1 }),
  },
  {
    name: "three-voters-become-four",
    what: "4 replicas, 1 ballot, 2 slots, loss and duplication, no crash",
    space: () => {
      const change = { from: [1, 2, 3], to: [1, 2, 3, 4] };
      return new PaxosSpace({ replicas: 4, change, candidates: 1, ballots: 1, slots: 2, crashes: 0 });
    },
  },
  {
    name: "two-voters-are-replaced",
    what: "4 replicas, 2 ballots, 2 slots, loss and duplication, no crash",
    space: () => {
      const change = { from: [1, 2], to: [3, 4] };
      return new PaxosSpace({ replicas: 4, change, candidates: 4, ballots: 2, slots: 2, crashes: 0 });
    },
  },
  {
    name: "multi-paxos-one-ballot",
    what: "3 replicas, 1 ballot, 2 slots, loss and duplication, no crash",
    space: () => new PaxosSpace({ replicas: 3, candidates: 1, ballots: 1, slots: 2, crashes: 0 }),
  },
];

/** Each has one read, which a leader may answer without a heartbeat round (R8). */
export const READ_CONFIGURATIONS: readonly Configuration<ReadSpace>[] = [
  {
    name: "read",
    what: "a read among 3 replicas, 2 ballots, 1 slot, one crash and restart",
    space: () => new ReadSpace({ ...TWO_BALLOTS, crashes: 1 }),
  },
  {
    name: "read-hidden-end",
    what: "the same, but the replica starts again with the end of its log damaged",
    space: () => new ReadSpace({ ...TWO_BALLOTS, crashes: 1, mayHide: true }),
  },
  {
    name: "read-follower-learns",
    what: "a read among 3 replicas whose followers count the leader's vote, 2 ballots, 1 slot, no crash",
    space: () => new ReadSpace({ ...TWO_BALLOTS, hasCallers: true }),
  },
  {
    name: "read-witness",
    what: "a read among 2 replicas and a witness, 2 ballots, 1 slot, no crash",
    space: () => new ReadSpace({ ...TWO_BALLOTS, witness: 3 }),
  },
  {
    name: "read-one-accepts",
    what: "a read among 3 replicas of which 1 is enough to accept, 2 ballots, 1 slot, no crash",
    space: () => new ReadSpace({ ...TWO_BALLOTS, quorums: { accept: 1, prepare: 3 } }),
  },
  {
    name: "read-two-of-four",
    what: "a read among 4 replicas of which 2 accept and 3 prepare, 2 ballots, 1 slot, no crash",
    space: () => new ReadSpace({ ...TWO_BALLOTS, replicas: 4, quorums: { accept: 2, prepare: 3 } }),
  },
  {
    name: "read-voters-are-replaced",
    what: "a read while 2 voters are replaced by 2 others, 2 ballots, 2 slots, no crash",
    space: () => {
      const change = { from: [1, 2], to: [3, 4] };
      return new ReadSpace({ ...TWO_BALLOTS, replicas: 4, change, candidates: 4, slots: 2 });
    },
  },
];
