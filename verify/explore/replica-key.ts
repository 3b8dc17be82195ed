// The state of a core as text, equal for states that behave alike in everything that is explored. It leaves out what
// affects only time, random choices, reads, forwarded commands, questions and notices, because nothing here looks at
// them.

import type { Proposal } from "../../src/paxos/roles/proposer.js";
import type { PaxosState } from "../../src/paxos/state.js";
import type { Ballot, Slot } from "../../src/paxos/terms/ballot.js";
import type { Value } from "../../src/paxos/terms/value.js";
import { describeValue } from "../sim/observer/describe-message.js";

/** `syncedTurn`: everything up to that turn is on disk, so turn numbers matter only above it. */
export function describeCore(p: PaxosState, syncedTurn: number, mayHide: boolean): string {
  const { acceptor, learner } = p;
  const votes = [...acceptor.votes.values()].map((vote) => textOf(vote.slot, vote.ballot, vote.value)).sort();
  const faulty = acceptor.faulty.map(({ from, to, ballot }) => `${from}-${to}:${ballot}`);
  return [
    `a${acceptor.promised}`,
    votes.join(),
    faulty.join(),
    // Irrelevant if no vote can be hidden.
    acceptor.isFreeFaulty ? acceptor.foundPromise : "",
    `l${learner.chosenUpTo} ${learner.compactedUpTo} ${learner.recentFrom} ${p.durability.recordedUpTo}`,
    valuesOf(learner.above),
    valuesOf(learner.recent),
    describeProposer(p, syncedTurn, mayHide),
  ].join("|");
}

/**
 * All votes that wait become durable with the same sync here, so their turns do not matter. Nor does the share of
 * writes that meet a read, because it takes more slots than an exploration has to reach its limit.
 */
export function describeEarlyLearning({ earlyLearning }: PaxosState): string {
  const { sentUpTo, unsyncedTurn, waiting } = earlyLearning;
  return `${sentUpTo} ${unsyncedTurn > 0} ${waiting.map(({ ballot, upTo }) => `${ballot}:${upTo}`)}`;
}

function textOf(slot: Slot, ballot: Ballot, value: Value): string {
  return `${slot}:${ballot}:${describeValue(value)}`;
}

function valuesOf(values: ReadonlyMap<Slot, Value>): string {
  return [...values].map(([slot, value]) => textOf(slot, 0, value)).join();
}

/** What an idle proposer keeps of its last ballot is never used again: every handler checks the phase first. */
function describeProposer({ proposer, flows }: PaxosState, syncedTurn: number, mayHide: boolean): string {
  if (proposer.phase === "idle") return "";
  const { phaseOne, emptyAbove } = proposer;
  const isPromiseUnsynced = proposer.phase === "preparing" && proposer.promiseTurn > syncedTurn;
  const reports = phaseOne.reports
    .map((report) => {
      const votes = [...report.accepted.values()].map((vote) => textOf(vote.slot, vote.ballot, vote.value));
      const spoken = report.spoken.map(({ from, to }) => `${from}-${to}`);
      const faulty = report.faulty.map(({ from, to, ballot }) => `${from}-${to}:${ballot}`);
      return `${report.replica}:${spoken}:${votes.sort()}:${faulty}`;
    })
    .sort();
  const flying = [...proposer.inFlight.values()].map((proposal) => describeProposal(proposal, syncedTurn));
  return [
    `p${proposer.phase} ${proposer.ballot} ${proposer.firstSlot} ${proposer.nextSlot} ${isPromiseUnsynced}`,
    // Matters only to a replica whose log has lost its end (A8).
    mayHide ? emptyAbove : "",
    `${proposer.waiting.length - proposer.waitingFrom} ${phaseOne.highestReported}`,
    `${phaseOne.chosenUpTo} ${phaseOne.chosenBy} ${flows.needsAllVoters}`,
    reports.join(),
    flying.sort().join(),
  ].join("|");
}

function describeProposal({ slot, value, votes, turn }: Proposal, syncedTurn: number): string {
  return `${textOf(slot, 0, value)}:${[...votes].sort((a, b) => a - b)}:${turn > syncedTurn}`;
}
