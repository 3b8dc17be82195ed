// Tells what a message does to the replica that receives it.
import { type Ballot, type ReplicaId, replicaOf } from "../../paxos/terms/ballot.js";
import type { AcceptedMessage, AcceptMessage, PromiseMessage } from "../../paxos/terms/message.js";
import { isNoop } from "../../paxos/terms/value.js";
import { tellCandidacy } from "./move-story.js";
import { textOf } from "./replica.js";
import { cellAt, type Flight, majorityAt } from "./view.js";
import {
  ballotText,
  type Change,
  chosenText,
  FEW,
  listOf,
  quoted,
  refusal,
  reportsChosen,
  type Story,
  slotsText,
  story,
} from "./wording.js";

export function tellMessage(flight: Flight, change: Change): Story {
  const { from, to, message } = flight;
  switch (message.kind) {
    case "prepare":
      return tellPrepare(to, message.ballot, change);
    case "promise":
      return tellPromise(from, message, change);
    case "accept":
      return tellAccept(from, message, change);
    case "accepted":
      return from === replicaOf(message.ballot)
        ? tellLeaderVote(from, change)
        : tellAccepted(from, message, change);
    case "reject":
      return refusal(
        `Proposer ${to} hears that acceptor ${from} has promised ballot ${ballotText(message.promised)}. ${givingUp(message.ballot, change)}`,
        "A majority may have promised the higher ballot. If it kept to its old one, its clients could wait forever.",
        "P6",
      );
    case "heartbeat":
    case "forwarded":
      return tellCommitIndex(from, change);
    case "heartbeatAck":
      return story(`Replica ${to} hears that ${from} still follows it.`, "", "E3");
    case "canvass": {
      const reply = change.sent.find((sent) => sent.message.kind === "canvassReply")?.message;
      const isWilling = reply?.kind === "canvassReply" && reply.willing;
      return isWilling
        ? story(`Replica ${to} would follow ${from}.`, "This promises nothing yet.", "E2")
        : refusal(
            `Replica ${to} would not follow ${from}.`,
            "It hears a leader, or has only just started. Otherwise one replica with a bad connection could depose a working leader.",
            "E2",
          );
    }
    case "canvassReply":
      if (change.sent.some((sent) => sent.message.kind === "prepare")) {
        return tellCandidacy(`A majority would follow replica ${to}`, change);
      }
      return story(`Replica ${from} says whether it would follow ${to}.`, "", "E2");
    case "learn":
      return story(
        `Replica ${to} sends learner ${from} the chosen values that it has missed.`,
        "Anyone who knows them may answer: chosen values never change.",
        "L4",
      );
    case "learned":
      return story(
        `Learner ${to} is told what was chosen${upTo(change)}.`,
        "This is a fact and not a vote, so it has no ballot.",
        "L4",
      );
    case "forward":
      return tellForward(from, message.commands.length, change);
    case "transfer":
      return tellCandidacy(`Replica ${from} asks replica ${to} to take over`, change);
    case "readIndex":
      return story(
        `Replica ${from} asks ${to} how far it must execute before it may answer a read.`,
        "",
        "R1",
      );
    case "readIndexReply":
      return story(`Replica ${to} may answer its read once it has executed slot ${message.slot}.`, "", "R1");
  }
}

const givingUp = (ballot: Ballot, { before }: Change): string =>
  `It ${before.ballot === ballot ? "gives up" : "has already given up"} ballot ${ballotText(ballot)}.`;

const upTo = ({ before, after }: Change): string =>
  after.executedUpTo > before.executedUpTo
    ? `, and executes ${slotsText(before.executedUpTo + 1, after.executedUpTo)}`
    : "";

const tellBarred = (id: ReplicaId, kind: string): Story =>
  refusal(
    `Acceptor ${id} ignores the ${kind}, because it has granted a lease to another proposer.`,
    "",
    "R3",
  );

function tellPrepare(to: ReplicaId, ballot: Ballot, { after, sent }: Change): Story {
  if (after.promised < ballot) return tellBarred(to, "prepare");
  if (sent.some(({ message }) => message.kind === "reject")) {
    return refusal(
      `Acceptor ${to} rejects the prepare with ballot ${ballotText(ballot)}, because it has promised ${ballotText(after.promised)}.`,
      "A promise says: no lower ballots from now on. Otherwise the older proposer could get a value chosen that the newer one never hears of.",
      "A1",
    );
  }
  const promise = sent.find(({ message }) => message.kind === "promise")?.message as
    | PromiseMessage
    | undefined;
  const votes = promise?.accepted ?? [];
  const listed = `its ${votes.length === 1 ? "vote" : "votes"}: ${listOf(votes.map((vote) => `${quoted(textOf(vote.value))} in slot ${vote.slot} at ${ballotText(vote.ballot)}`))}`;
  const facts = [
    ...(promise !== undefined && reportsChosen(promise) ? [`that ${chosenText(promise.chosenUpTo)}`] : []),
    ...(votes.length > 0 ? [listed] : []),
  ];
  const report = `It reports ${facts.join(", and ") || "no votes"}.`;
  const waits = "The promise leaves once it is on the disk.";
  return story(
    `Acceptor ${to} answers prepare ${ballotText(ballot)} with a promise. ${promise === undefined ? waits : report}`,
    votes.length === 0
      ? "From now on it rejects every lower ballot."
      : "A value that it has accepted may be chosen, so the proposer must hear of it.",
    "A1",
  );
}

function tellPromise(from: ReplicaId, message: PromiseMessage, { before, after, sent, view }: Change): Story {
  const { id } = after;
  if (before.role === "candidate" && after.role === "leader") {
    const accept = sent.find((flight) => flight.message.kind === "accept")?.message as
      | AcceptMessage
      | undefined;
    const start = `Proposer ${id} has promises from ${listOf([...after.promises].sort())}. That is a majority, so it leads.`;
    if (accept === undefined)
      return story(start, "Phase 1 is over. A majority now rejects all lower ballots.", "P3");
    const values = accept.values.map(
      (value, i) => `${quoted(textOf(value))} in slot ${accept.firstSlot + i}`,
    );
    return story(
      `${start} It proposes ${listOf(values)}.`,
      accept.values.some(isNoop)
        ? "A reported value may be chosen, so it is proposed again. Gaps are filled with no-ops."
        : "Any value that a promise has reported is proposed again. New commands come after it.",
      "P3",
      "P4",
    );
  }
  if (after.role !== "candidate")
    return story(`Proposer ${id} gets a promise from acceptor ${from}, but no longer needs it.`);
  const majority = majorityAt(view, after.executedUpTo + 1);
  const found =
    message.accepted.length > 0
      ? `. This one reports ${listOf(message.accepted.map(({ value }) => quoted(textOf(value))))}`
      : "";
  return story(
    `Proposer ${id} has ${after.promises.length} of the ${majority} promises that it needs${found}.`,
    "",
    "P3",
  );
}

function tellAccept(from: ReplicaId, message: AcceptMessage, { before, after, sent, view }: Change): Story {
  const { id } = after;
  if (sent.some((flight) => flight.message.kind === "reject")) {
    return refusal(
      `Acceptor ${id} rejects the accept with ballot ${ballotText(message.ballot)}, because it has promised ${ballotText(after.promised)}.`,
      "If it accepted, an old value could still win after a newer one was chosen.",
      "A2",
    );
  }
  if (after.promised < message.ballot) return tellBarred(id, "accept");
  const { firstSlot, values } = message;
  const what =
    values.length > FEW
      ? `the values for ${slotsText(firstSlot, firstSlot + values.length - 1)}`
      : listOf(values.map((value, i) => `${quoted(textOf(value))} in slot ${firstSlot + i}`));
  const isSaved = sent.some((flight) => flight.message.kind === "accepted");
  const answer = view.bugs.includes("answersEarly")
    ? "Because of the planted bug, it answers before this vote is on its disk."
    : `It writes this vote to its disk, and then answers proposer ${from}.`;
  const executed = upTo({ before, after } as Change);
  return story(
    `Acceptor ${id} accepts ${what} at ballot ${ballotText(message.ballot)}${executed}.`,
    isSaved ? answer : "It tells nobody before its disk has saved the vote.",
    "A2",
  );
}

function tellAccepted(from: ReplicaId, message: AcceptedMessage, change: Change): Story {
  const { before, after } = change;
  if (after.executedUpTo > before.executedUpTo) {
    const majority = majorityAt(change.view, after.executedUpTo);
    const first = cellAt(after, before.executedUpTo + 1)!;
    return story(
      `Learner ${after.id} has counted ${majority} votes, so it knows that ${quoted(first.text)} is chosen. It executes ${slotsText(before.executedUpTo + 1, after.executedUpTo)}.`,
      "Only now may a client be told that its command has succeeded.",
      "L1",
      "L3",
    );
  }
  const [waiting] =
    [...after.open].find(
      ([slot, { state }]) => state === "chosen" && before.open.get(slot)?.state !== "chosen",
    ) ?? [];
  if (waiting !== undefined) {
    return story(
      `Learner ${after.id} knows that slot ${waiting} is chosen, but cannot execute it yet.`,
      "Slots are executed in order, and an earlier one is still open.",
      "L3",
    );
  }
  const [slot, voters] =
    [...after.votes].find(([open]) => open <= message.upTo || message.slots.includes(open)) ?? [];
  if (slot === undefined) {
    return story(`Replica ${after.id} gets the vote of acceptor ${from}, but no longer needs it.`, "", "L1");
  }
  const majority = majorityAt(change.view, slot);
  return story(
    `Learner ${after.id} has ${voters!.length} of the ${majority} votes that slot ${slot} needs.`,
    "",
    "L1",
  );
}

function tellLeaderVote(from: ReplicaId, change: Change): Story {
  const what = `Learner ${change.after.id} gets the vote of acceptor ${from}, the leader${upTo(change)}.`;
  return story(what, "With its own vote on disk, that is a majority. It need not wait to be told.", "L7");
}

function tellCommitIndex(from: ReplicaId, change: Change): Story {
  const { before, after, sent } = change;
  if (sent.some(({ message }) => message.kind === "reject")) {
    return refusal(
      `Acceptor ${after.id} rejects a message from the old leader ${from}, because it has promised ${ballotText(after.promised)}.`,
      "This is how an old leader learns that it has been replaced. Otherwise it could answer reads with outdated values.",
      "P6",
    );
  }
  if (after.executedUpTo > before.executedUpTo) {
    return story(
      `Learner ${after.id} hears from the leader what is chosen${upTo(change)}.`,
      "It has accepted at the leader’s ballot, so it already has the chosen value.",
      "L2",
      "L3",
    );
  }
  if (before.role === "leader" && after.role !== "leader") {
    return refusal(`Replica ${after.id} learns that ${from} leads now.`, "", "P6");
  }
  const forward = sent.find(({ message }) => message.kind === "forward");
  if (forward !== undefined) {
    return story(
      `Replica ${after.id} hears that ${from} leads, and forwards its client’s commands.`,
      "",
      "X1",
    );
  }
  return story(`Replica ${after.id} hears that ${from} leads.`, "", "E1");
}

function tellForward(from: ReplicaId, count: number, { after, sent }: Change): Story {
  const what = count === 1 ? "the command" : "the commands";
  const accept = sent.find(({ message }) => message.kind === "accept")?.message as AcceptMessage | undefined;
  if (accept === undefined)
    return story(`Replica ${after.id} gets ${what} that ${from} has forwarded.`, "", "X1");
  return story(
    `The leader proposes ${what} from replica ${from} in slot ${accept.firstSlot}: it sends an accept with ballot ${ballotText(accept.ballot)}.`,
    "Its ballot is already promised, so one round of messages is enough.",
    "P4",
    "P8",
  );
}
