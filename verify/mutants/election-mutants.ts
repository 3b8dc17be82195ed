// Wrong readings of the rules for electing leaders and confirming reads (E1 to E5, R1, R8).
import type { Mutant } from "./mutant.js";

const ELECTION = "src/paxos/roles/election.ts";
const LEADERSHIP = "src/paxos/steps/leadership.ts";
const SERVING = "src/paxos/steps/serving.ts";
const FOLLOWER_READS = "test/traps/follower-reads.test.ts";

export const ELECTION_MUTANTS: readonly Mutant[] = [
  {
    name: "M31",
    what: "a leader answers reads without asking whether it still leads",
    file: SERVING,
    find: "if (!p.heartbeats.isConfirmed(round, membership, p.self))",
    replace: "if (round < 0)",
  },
  {
    name: "R8 promise",
    what: "a follower confirms its own read whatever it has promised",
    file: SERVING,
    find: " || promised > p.proposer.ballot",
    replace: "",
    tests: FOLLOWER_READS,
  },
  {
    name: "R8 recovery",
    what: "a leader answers a follower's read before it has recovered",
    file: SERVING,
    find: "needsRound(id) || !hasRecovered(p)",
    replace: "needsRound(id)",
  },
  {
    name: "R8 pair",
    what: "the leader and any other replica confirm a read",
    file: SERVING,
    find: "makesPhase2Quorum(membership, confirming.length)",
    replace: "true",
    tests: FOLLOWER_READS,
  },
  {
    name: "R8 voters",
    what: "the first voters confirm a follower's read",
    file: SERVING,
    find: "const { membership } = p;",
    replace: "const membership = p.memberships.first;",
    tests: FOLLOWER_READS,
  },
  {
    name: "R8 relay",
    what: "a relay passes on its own promise",
    file: SERVING,
    find: "{ ...m, hops:",
    replace: "{ ...m, promised: p.acceptor.promised, hops:",
    tests: FOLLOWER_READS,
  },
  {
    name: "R8 relay counted",
    what: "a relay counts in place of the origin",
    file: SERVING,
    find: "(isConfirmedByOrigin(p, m))",
    replace: "(isConfirmedByOrigin(p, { ...m, origin: from }))",
    tests: FOLLOWER_READS,
  },
  {
    name: "R8 hidden votes",
    what: "the read of A8 is answered without a heartbeat round",
    file: SERVING,
    find: "needsRound(id) || ",
    replace: "",
    tests: FOLLOWER_READS,
  },
  {
    name: "M32",
    what: "a new leader confirms reads before everything reported to it is chosen",
    file: SERVING,
    find: "if (proposer.phaseOne.recoverUpTo > slot)",
    replace: "if (slot < 0)",
    also: [
      {
        file: SERVING,
        find: "return proposer.phaseOne.isCovered(slot + 1, p.membership);",
        replace: "return true;",
      },
    ],
  },
  {
    name: "M33",
    what: "a read is confirmed by the answers to a round that began before it",
    file: SERVING,
    find: "reads.ride(p.heartbeats.round, slot, p.membership);",
    replace: "reads.ride(p.heartbeats.round - 4, slot, p.membership);",
  },
  {
    name: "M33 position",
    what: "a read is answered from where the leader was a round ago",
    file: SERVING,
    find: "answerRead(p, request, slot, out);",
    replace: "answerRead(p, request, Math.max(0, slot - 1), out);",
  },
  {
    name: "M42",
    what: "a candidate prepares without asking whether a quorum is willing",
    file: LEADERSHIP,
    find: "if (!election.isElectable(membership))",
    replace: "if (election.canvass === null)",
  },
  {
    name: "M42 deaf",
    what: "a leader that no quorum hears leads on",
    file: LEADERSHIP,
    find: "if (now - p.proposer.startedAt >= p.electionMs && !p.isQuorumConnected(now))",
    replace: "if (now < 0)",
    also: [
      {
        file: LEADERSHIP,
        find: "quorumConnected: p.isQuorumConnected(now)",
        replace: "quorumConnected: true",
      },
    ],
  },
  {
    name: "M43",
    what: "the waits of candidates are not random",
    file: "src/paxos/roles/chance.ts",
    find: "return low + this.next() * (high - low);",
    replace: "return low;",
  },
  {
    name: "F25",
    what: "who is handed the leadership is refused, for the others have just heard the leader",
    file: LEADERSHIP,
    find: "startPrepare(p, now, out, m.hadLease === true ? m.ballot : 0);",
    replace: "p.election.postpone(now, 0, 0);",
  },
  {
    name: "F28",
    what: "a replica without a link to the leader has no way to it",
    file: ELECTION,
    find: "if (this.linked.has(leader))",
    replace: "if (leader > 0)",
  },
  {
    name: "E5 questions",
    what: "questions go straight to the leader, also without a link to it",
    file: "src/library/replica/engine/running.ts",
    find: "return this.#core.way;",
    replace: "return this.leader;",
  },
  {
    name: "F33",
    what: "a refused canvass is repeated only after a whole timeout",
    file: ELECTION,
    find: "this.postpone(now, this.timeout / 25, this.timeout / 4);",
    replace: "this.postpone(now, this.timeout, 2 * this.timeout);",
  },
  {
    name: "F33 fresh",
    what: "a replica that has just started says yes to every candidate",
    file: ELECTION,
    find: "return !this.isFresh(now, membership) && !this.hearsLeader(now);",
    replace: "return !this.hearsLeader(now);",
  },
];
