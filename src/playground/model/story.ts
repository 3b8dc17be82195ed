// Tells each step in words: what has happened, why, and which rules of docs/internals/protocol.md it follows.
import type { ReplicaId } from "../../paxos/terms/ballot.js";
import { tellMessage } from "./message-story.js";
import { tellCandidacy, tellMove } from "./move-story.js";
import type { Bug } from "./moves.js";
import { tellReads } from "./read-story.js";
import type { Step } from "./run.js";
import { type Flight, linkOf, type WorldView } from "./view.js";
import {
  type Change,
  capitalized,
  chosenText,
  FEW,
  kindName,
  listOf,
  quoted,
  type Story,
  slotsText,
  story,
} from "./wording.js";

const BROKEN_RULES: Readonly<Record<Bug, string>> = {
  ignoresVotes: "P3",
  breaksPromises: "A2",
  answersEarly: "A7",
};

export function tell(before: WorldView, step: Step): Story {
  const told = tellReads(before, step) ?? tellCause(before, step);
  const { contradiction, decisions, replicas } = step.view;
  if (contradiction !== null && before.contradiction === null) {
    const [first, second] = contradiction.texts;
    const what = `Slot ${contradiction.slot} now has two values: one majority has accepted ${quoted(first)}, and another ${quoted(second)}.`;
    return {
      what,
      why: `${told.what} ${blameFor(step.view)}`,
      rules: step.view.bugs.map((bug) => BROKEN_RULES[bug]),
      tone: "broken",
    };
  }
  const stopped = replicas.find(
    ({ complaint }, i) => complaint !== "" && before.replicas[i]!.complaint === "",
  );
  if (stopped !== undefined) {
    const what = `Replica ${stopped.id} finds a contradiction and stops.`;
    return { what, why: `It says: ${stopped.complaint}.`, rules: [], tone: "broken" };
  }
  const fresh = [...decisions].filter(([slot]) => !before.decisions.has(slot));
  if (fresh.length === 0) return told;
  const chosen =
    fresh.length > FEW
      ? `${slotsText(fresh[0]![0], fresh.at(-1)![0])} are chosen`
      : listOf(fresh.map(([slot, { text }]) => `${quoted(text)} is chosen in slot ${slot}`));
  const { voters } = fresh[0]![1];
  const votes =
    voters.length === 1 ? "Its own vote is a majority" : `The votes of ${listOf(voters)} are a majority`;
  return {
    what: `${told.what} ${votes}, so ${chosen}.`,
    why: "A value is chosen as soon as a majority has accepted it at one ballot, even if nobody knows it yet.",
    rules: [...told.rules, "L1"],
    tone: "chosen",
  };
}

const blameFor = ({ bugs }: WorldView): string =>
  bugs.length > 0
    ? "This must never happen, and without the planted bug it cannot."
    : "This must never happen, and no bug is planted: please report it, with the link to this run.";

function tellCause(before: WorldView, { cause, sent, view }: Step): Story {
  const changeAt = (id: ReplicaId): Change => ({
    before: before.replicas[id - 1]!,
    after: view.replicas[id - 1]!,
    sent,
    view,
  });
  switch (cause.kind) {
    case "start":
      return tellStart(view);
    case "move":
      return tellMove(cause.move, before, changeAt);
    case "message":
      return tellMessage(cause.flight, changeAt(cause.flight.to));
    case "lost":
      return tellLost(cause.flight, view);
    case "waits":
      return story(`A message from ${cause.flight.from} waits until replica ${cause.flight.to} wakes up.`);
    case "disk":
      return story(
        `The disk of replica ${cause.at} has saved what was written.${sent.length > 0 ? " Now it answers." : ""}`,
        "A promise or a vote counts only when it would survive a crash.",
        "A7",
      );
    case "note":
      return { ...story(cause.text), tone: cause.isFailure ? "broken" : "plain" };
    case "timer":
      return tellTimer(changeAt(cause.at));
  }
}

function tellStart({ replicas }: WorldView): Story {
  const filled = replicas[0]!.executedUpTo;
  if (filled > 0) {
    return story(
      `${capitalized(slotsText(1, filled))} are chosen, and every replica has executed them.`,
      `Each holds the command “+1”, which adds 1 to the state. So the state is ${filled}.`,
    );
  }
  return story(
    `There ${replicas.length === 1 ? "is one replica" : `are ${replicas.length} replicas`}, and nobody leads yet.`,
    "Every replica has three roles: proposer, acceptor and learner.",
  );
}

function tellLost({ from, to, message }: Flight, view: WorldView): Story {
  const receiver = view.replicas[to - 1]!;
  const cause =
    receiver.life === "down"
      ? `: replica ${to} is down`
      : linkOf(view, from, to) === "cut"
        ? ": the link is cut"
        : "";
  return story(
    `The ${kindName(message)} from ${from} to ${to} is lost${cause}.`,
    "Messages may get lost. If an answer is still needed, the sender tries again.",
    "P7",
  );
}

function tellTimer(change: Change): Story {
  const { before, after, sent } = change;
  const { id } = after;
  if (before.life === "down") return story(`Replica ${id} starts.`);
  const kinds = new Set(sent.map(({ message }) => message.kind));
  if (kinds.has("prepare")) {
    if (before.ballot === after.ballot) {
      return story(`Proposer ${id} sends its prepare again to those who have not promised.`, "", "P7");
    }
    return tellCandidacy(`Replica ${id} tries to lead`, change);
  }
  if (before.role !== "leader" && after.role === "leader") {
    return tellCandidacy(`Replica ${id} hears no leader`, change);
  }
  if (before.role !== "follower" && after.role === "follower") {
    return story(
      `Replica ${id} stops leading: a majority has not answered it for too long.`,
      "A leader that reaches no majority can decide nothing, and others must be free to replace it.",
      "E3",
    );
  }
  if (kinds.has("canvass")) {
    return story(
      `Replica ${id} has heard no leader for a while, and asks in a pre-vote who would follow it.`,
      "So a replica with a bad connection does not disturb a leader that the others can hear.",
      "E1",
      "P1",
    );
  }
  const accept = sent.find(({ message }) => message.kind === "accept");
  if (accept !== undefined) {
    return story(
      `Proposer ${id} has no vote from acceptor ${accept.to}, and sends its accept again.`,
      "",
      "P7",
    );
  }
  if (kinds.has("forwarded")) {
    return story(
      `Replica ${id} tells the other learners that ${chosenText(after.executedUpTo)}.`,
      "An acceptor knows only its own vote. The leader has counted them all.",
      "L2",
    );
  }
  if (kinds.has("learn"))
    return story(`Learner ${id} asks for the chosen values that it has missed.`, "", "L4");
  if (kinds.has("forward")) return story(`Replica ${id} forwards its client’s command again.`, "", "X1");
  if (kinds.has("heartbeat")) return story(`Replica ${id} says that it still leads.`, "", "E1");
  return story(`Time passes at replica ${id}.`);
}
