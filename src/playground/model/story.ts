// Tells each step in words: what has happened, why, and which rules of docs/internals/protocol.md it follows.
import type { ReplicaId } from "../../paxos/terms/ballot.js";
import { tellMessage } from "./message-story.js";
import { tellCandidacy, tellMove } from "./move-story.js";
import type { Bug } from "./moves.js";
import type { Step } from "./run.js";
import { type Flight, linkOf, type WorldView } from "./view.js";
import {
  ballotText,
  type Change,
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
  const told = tellCause(before, step);
  const { contradiction, decisions, replicas } = step.view;
  if (contradiction !== null && before.contradiction === null) {
    const [first, second] = contradiction.texts;
    const what = `Slot ${contradiction.slot} now has two values: a majority voted for ${quoted(first)}, and another one for ${quoted(second)}.`;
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
  const { voters, ballot } = fresh[0]![1];
  const who = voters.length === 1 ? `Replica ${voters[0]} has` : `Replicas ${listOf(voters)} have`;
  const votes = `${who} now accepted at ballot ${ballotText(ballot)}`;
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
      return story(`A message from ${cause.flight.from} waits until replica ${cause.flight.to} goes on.`);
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
      `${slotsText(1, filled)} are chosen, and every replica has executed them.`.replace(/^s/, "S"),
    );
  }
  return story(
    `${replicas.length === 1 ? "One replica" : `${replicas.length} replicas`}, and nobody leads yet.`,
    "Press play, or send a command to any replica.",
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
      return story(`Replica ${id} asks again for the promises that are missing.`, "", "P7");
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
      `Replica ${id} has heard no leader for a while, and asks who would follow it.`,
      "So a replica with a bad connection does not disturb a leader that the others can hear.",
      "E1",
      "P1",
    );
  }
  const accept = sent.find(({ message }) => message.kind === "accept");
  if (accept !== undefined) {
    return story(`Replica ${id} sends its proposals again to replica ${accept.to}.`, "", "P7");
  }
  if (kinds.has("forwarded")) {
    return story(
      `Replica ${id} tells the others that everything up to slot ${after.executedUpTo} is chosen.`,
      "They have accepted the value, but only the leader has counted the votes.",
      "L2",
    );
  }
  if (kinds.has("learn")) return story(`Replica ${id} asks for chosen values that it has missed.`, "", "L4");
  if (kinds.has("forward")) return story(`Replica ${id} passes its client’s command on again.`, "", "X1");
  if (kinds.has("heartbeat")) return story(`Replica ${id} says that it still leads.`, "", "E1");
  return story(`Time passes at replica ${id}.`);
}
