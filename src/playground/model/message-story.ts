// Tells what a message does to the replica that receives it.
import type { Ballot, ReplicaId } from "../../paxos/terms/ballot.js";
import type { AcceptedMessage, AcceptMessage, PromiseMessage } from "../../paxos/terms/message.js";
import { tellCandidacy } from "./move-story.js";
import { textOf } from "./replica.js";
import { cellAt, type Flight, majorityAt } from "./view.js";
import {
  ballotText,
  type Change,
  FEW,
  listOf,
  quoted,
  refusal,
  type Story,
  slotsText,
  story,
} from "./wording.js";

export function tellMessage(flight: Flight, change: Change): Story {
  const { from, to, message } = flight;
  switch (message.kind) {
    case "prepare":
      return tellPrepare(from, to, message.ballot, change);
    case "promise":
      return tellPromise(from, message, change);
    case "accept":
      return tellAccept(from, message, change);
    case "accepted":
      return tellAccepted(from, message, change);
    case "reject":
      return refusal(
        `Replica ${to} learns that a majority may have promised ${ballotText(message.promised)}, and ${change.before.role === "follower" ? "knows which ballot to beat" : "gives up its ballot"}.`,
        "A higher ballot exists, so nothing it proposes at the old one can be sure to win. If it kept leading, its clients could wait forever.",
        "P6",
      );
    case "heartbeat":
    case "forwarded":
      return tellWatermark(from, change);
    case "heartbeatAck":
      return story(`Replica ${to} still has its follower ${from}.`, "", "E3");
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
        `Replica ${to} sends ${from} the chosen values that it has missed.`,
        "Anyone who knows them may: chosen values never change.",
        "L4",
      );
    case "learned":
      return story(
        `Replica ${to} learns what was chosen${upTo(change)}.`,
        "This is a fact and not a vote, so it has no ballot.",
        "L4",
      );
    case "forward":
      return tellForward(from, message.commands.length, change);
    case "transfer":
      return tellCandidacy(`Replica ${from} asks replica ${to} to take over`, change);
    default:
      return story(`Replica ${to} gets a message from ${from}.`);
  }
}

const upTo = ({ before, after }: Change): string =>
  after.executedUpTo > before.executedUpTo
    ? `, and executes ${slotsText(before.executedUpTo + 1, after.executedUpTo)}`
    : "";

function tellPrepare(from: ReplicaId, to: ReplicaId, ballot: Ballot, { after, sent }: Change): Story {
  if (sent.some(({ message }) => message.kind === "reject")) {
    return refusal(
      `Replica ${to} rejects ballot ${ballotText(ballot)}: it has promised ${ballotText(after.promised)}.`,
      "A promise says: no lower ballots from now on. Otherwise the older proposer could get a value chosen that the newer one never hears of.",
      "A1",
    );
  }
  const promise = sent.find(({ message }) => message.kind === "promise")?.message as
    | PromiseMessage
    | undefined;
  const votes = promise?.accepted ?? [];
  const report =
    votes.length === 0
      ? "It has accepted nothing that could matter."
      : `It reports its ${votes.length === 1 ? "vote" : "votes"}: ${listOf(votes.map((vote) => `${quoted(textOf(vote.value))} in slot ${vote.slot} at ${ballotText(vote.ballot)}`))}.`;
  const waits = promise === undefined ? " It answers when its disk has saved that." : "";
  return story(
    `Replica ${to} promises ${from} to accept nothing below ballot ${ballotText(ballot)}. ${waits === "" ? report : waits.trim()}`,
    votes.length === 0 ? "" : "A value that may be chosen must not be forgotten.",
    "A1",
  );
}

function tellPromise(from: ReplicaId, message: PromiseMessage, { before, after, sent, view }: Change): Story {
  const { id } = after;
  if (before.role === "candidate" && after.role === "leader") {
    const accept = sent.find((flight) => flight.message.kind === "accept")?.message as
      | AcceptMessage
      | undefined;
    const start = `Replicas ${listOf([...after.promises].sort())} have promised, which is a majority: replica ${id} leads at ballot ${ballotText(after.ballot)}.`;
    if (accept === undefined)
      return story(start, "From now on, nothing can be chosen at a lower ballot.", "P3");
    const values = accept.values.map(
      (value, i) => `${quoted(textOf(value))} in slot ${accept.firstSlot + i}`,
    );
    return story(
      `${start} It proposes ${listOf(values)}.`,
      "A reported value may already be chosen, so it is proposed again. Gaps before it are filled with no-ops, and new commands come after.",
      "P3",
      "P4",
    );
  }
  if (after.role !== "candidate") return story(`The promise of ${from} is no longer needed.`);
  const majority = majorityAt(view, after.executedUpTo + 1);
  const found =
    message.accepted.length > 0 ? `, and hears of ${quoted(textOf(message.accepted[0]!.value))}` : "";
  return story(
    `Replica ${id} has ${after.promises.length} of the ${majority} promises that it needs${found}.`,
    "",
    "P3",
  );
}

function tellAccept(from: ReplicaId, message: AcceptMessage, { before, after, sent }: Change): Story {
  const { id } = after;
  if (sent.some((flight) => flight.message.kind === "reject")) {
    return refusal(
      `Replica ${id} refuses to accept at ballot ${ballotText(message.ballot)}: it has promised ${ballotText(after.promised)}.`,
      "If it accepted, an old value could still win after a newer one was chosen.",
      "A2",
    );
  }
  const { firstSlot, values } = message;
  const what =
    values.length > FEW
      ? `the values for ${slotsText(firstSlot, firstSlot + values.length - 1)}`
      : listOf(values.map((value, i) => `${quoted(textOf(value))} in slot ${firstSlot + i}`));
  const isSaved = sent.some((flight) => flight.message.kind === "accepted");
  const executed = upTo({ before, after } as Change);
  return story(
    `Replica ${id} accepts ${what} at ballot ${ballotText(message.ballot)}${executed}.`,
    isSaved
      ? `It saves its vote, then tells ${from}.`
      : "It tells nobody before its disk has saved the vote.",
    "A2",
  );
}

function tellAccepted(from: ReplicaId, message: AcceptedMessage, change: Change): Story {
  const { before, after } = change;
  if (after.executedUpTo > before.executedUpTo) {
    const majority = majorityAt(change.view, after.executedUpTo);
    const last = cellAt(after, after.executedUpTo)!;
    return story(
      `Replica ${after.id} has counted ${majority} votes. It knows that ${quoted(last.text)} is chosen, executes ${slotsText(before.executedUpTo + 1, after.executedUpTo)}, and can answer its client.`,
      "It counts votes for each slot and ballot, and each replica once.",
      "L1",
      "L3",
    );
  }
  const [slot, voters] =
    [...after.votes].find(([open]) => open <= message.upTo || message.slots.includes(open)) ?? [];
  if (slot === undefined) return story(`The vote of ${from} changes nothing any more.`, "", "L1");
  const open = cellAt(after, slot);
  if (open?.state === "chosen") {
    return story(
      `Replica ${after.id} knows that slot ${slot} is chosen, but cannot execute it before the slots below it.`,
      "",
      "L3",
    );
  }
  const majority = majorityAt(change.view, slot);
  return story(`Replica ${after.id} has ${voters!.length} of ${majority} votes for slot ${slot}.`, "", "L1");
}

function tellWatermark(from: ReplicaId, change: Change): Story {
  const { before, after, sent } = change;
  if (sent.some(({ message }) => message.kind === "reject")) {
    return refusal(
      `Replica ${after.id} no longer follows ${from}: it has promised ${ballotText(after.promised)}.`,
      "This is how an old leader learns that it has been replaced. Otherwise it could answer reads with outdated values.",
      "P6",
    );
  }
  if (after.executedUpTo > before.executedUpTo) {
    return story(
      `Replica ${after.id} hears from ${from} what is chosen${upTo(change)}.`,
      "It voted at the same ballot, so it has the chosen value.",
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
      `Replica ${after.id} hears that ${from} leads, and passes on its client’s commands.`,
      "",
      "X1",
    );
  }
  return story(`Replica ${after.id} hears that ${from} still leads.`, "", "E1");
}

function tellForward(from: ReplicaId, count: number, { after, sent }: Change): Story {
  const what = count === 1 ? "the command" : "the commands";
  const accept = sent.find(({ message }) => message.kind === "accept")?.message as AcceptMessage | undefined;
  if (accept === undefined)
    return story(`Replica ${after.id} gets ${what} that ${from} has passed on.`, "", "X1");
  return story(
    `The leader proposes ${what} from replica ${from} in slot ${accept.firstSlot}: it asks all to accept it at ballot ${ballotText(accept.ballot)}.`,
    "Its ballot is already promised, so one round of messages is enough.",
    "P4",
    "P8",
  );
}
