// Explains an arrow or a disk write of the space-time diagram: what it says, and what has become of it.

import { unreachable } from "../../base/assert.js";
import { replicaOf } from "../../paxos/terms/ballot.js";
import { grantsLease } from "../../paxos/terms/lease-terms.js";
import { textOf } from "./replica.js";
import type { Step } from "./run.js";
import type { Arrow } from "./space-time.js";
import { tell } from "./story.js";
import type { Flight, Write } from "./view.js";
import {
  ballotText,
  capitalized,
  chosenText,
  kindName,
  listOf,
  quoted,
  reportsChosen,
  type Story,
  story,
} from "./wording.js";

export function tellArrow({ flight, fate, endStep }: Arrow, steps: readonly Step[]): Story {
  const { from, to, message } = flight;
  const what = `${capitalized(kindName(message))} from ${from} to ${to}: “${wordsOf(flight).replaceAll("“", "‘").replaceAll("”", "’")}”`;
  if (fate === "flying") return story(what, "It has not arrived yet.");
  if (fate === "lost")
    return story(what, "It is lost. If an answer is still needed, the sender tries again.", "P7");
  const arrival = tell(steps[endStep - 1]!.view, steps[endStep]!);
  return story(what, arrival.what, ...arrival.rules);
}

/** What the sender would say. */
function wordsOf({ from, message, purpose }: Flight): string {
  switch (message.kind) {
    case "prepare":
      return `Promise me ballot ${ballotText(message.ballot)}, and tell me what you have accepted from slot ${message.fromSlot} on.`;
    case "promise": {
      const votes = message.accepted.map(
        ({ slot, ballot, value }) => `${quoted(textOf(value))} in slot ${slot} at ${ballotText(ballot)}`,
      );
      const facts = [
        ...(reportsChosen(message) ? [`I know that ${chosenText(message.chosenUpTo)}`] : []),
        ...(votes.length > 0 ? [`I have accepted ${listOf(votes)}`] : []),
      ];
      const report = facts.join(". ") || "I have no votes to report";
      return `I will reject all ballots below ${ballotText(message.ballot)}. ${report}.`;
    }
    case "accept": {
      const values = message.values.map(
        (value, i) => `${quoted(textOf(value))} in slot ${message.firstSlot + i}`,
      );
      return `Accept ${listOf(values)} at ballot ${ballotText(message.ballot)}.`;
    }
    case "accepted":
      if (from === replicaOf(message.ballot))
        return "I have accepted my own proposal, so you can count my vote.";
      return `I have accepted your proposal at ballot ${ballotText(message.ballot)}.`;
    case "reject":
      return `Your ballot ${ballotText(message.ballot)} is too low. I have promised ${ballotText(message.promised)}.`;
    case "heartbeat":
      if (purpose === "read") return "I have a read to answer. Do I still lead?";
      if (message.lease !== undefined)
        return `Grant me a lease: promise nothing to others for ${Math.round(message.lease.ms)} ms.`;
      return `I still lead${message.chosenUpTo === 0 ? "" : `, and ${chosenText(message.chosenUpTo)}`}.`;
    case "heartbeatAck":
      return !grantsLease(message) ? "I still follow you." : "I still follow you, and grant you the lease.";
    case "canvass":
      return "I hear no leader. Would you follow me?";
    case "canvassReply":
      return message.willing ? "I would follow you." : "I would not follow you.";
    case "learn":
      return `Tell me what is chosen from slot ${message.fromSlot} on.`;
    case "learned":
      return `This is chosen: ${listOf(message.entries.map(({ slot, value }) => `${quoted(textOf(value))} in slot ${slot}`))}.`;
    case "forward":
      return "You lead, so please propose this for my client.";
    case "forwarded":
      return `${capitalized(chosenText(message.chosenUpTo))}.`;
    case "readIndex":
      return "How far must I execute before I may answer a read?";
    case "readIndexReply":
      return `You may answer once you have executed slot ${message.slot}.`;
    case "transfer":
      return "I have stopped leading. Please take over.";
    default:
      return unreachable(message);
  }
}

export function tellWrite({ at, promise, vote, hasLease }: Write): Story {
  const saved = [
    ...(hasLease ? ["the length of its leases"] : []),
    ...(promise === 0 ? [] : [`its promise of ballot ${ballotText(promise)}`]),
    ...(vote === undefined
      ? []
      : [`its vote for ${listOf(vote.texts.map(quoted))} at ballot ${ballotText(vote.ballot)}`]),
  ];
  if (saved.length === 0) return story(`Learner ${at} writes chosen values to its disk.`, "", "L4");
  return story(
    `Acceptor ${at} writes ${listOf(saved)} to its disk.`,
    "Others will rely on it, so it has to survive a crash.",
    "A7",
  );
}
