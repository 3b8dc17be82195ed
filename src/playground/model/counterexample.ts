// For each planted bug, the shortest run in which a slot gets two values. It has three replicas, the fewest with two
// different majorities, and only the messages arrive that each of two leaders needs.
import type { ReplicaId } from "../../paxos/terms/ballot.js";
import type { Bug } from "./moves.js";
import type { Run } from "./run.js";
import { type Action, crash, each, lead, restart, runOf, send } from "./tour.js";

/** The replica that is in both majorities. */
const SHARED = 2;

const proposes = (id: ReplicaId, command: string): Action[] => [
  lead(id),
  each("deliver", { kind: "prepare", from: id, to: SHARED }),
  each("deliver", { kind: "promise", from: SHARED, to: id }),
  send(id, command),
];
const getsVote = (id: ReplicaId): Action => each("deliver", { kind: "accept", from: id, to: SHARED });
const chooses = (id: ReplicaId, command: string): Action[] => [...proposes(id, command), getsVote(id)];

const ATTACKS: Readonly<Record<Bug, readonly Action[]>> = {
  ignoresVotes: [...chooses(1, "x"), ...chooses(3, "y")],
  breaksPromises: [...proposes(1, "x"), ...chooses(3, "y"), getsVote(1)],
  answersEarly: [...chooses(1, "x"), crash(SHARED), restart(SHARED), ...chooses(3, "y")],
};

export function actionsAgainst(bug: Bug): readonly Action[] {
  return [{ kind: "bug", bug, isOn: true }, ...ATTACKS[bug]];
}

export function counterexample(bug: Bug): Run {
  return runOf({ replicas: 3, seed: 1, filled: 0 }, actionsAgainst(bug));
}
