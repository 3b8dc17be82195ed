// Short names for messages in flight, and the phase that gives them their colour.
import { grantsLease } from "../../paxos/terms/lease-terms.js";
import type { Message } from "../../paxos/terms/message.js";
import { textOf } from "../model/replica.js";
import { type Phase, phaseOf } from "../model/space-time.js";
import type { Flight } from "../model/view.js";
import { ballotText, reportsChosen } from "../model/wording.js";

export type Tint = Phase | "refusal";

const LONGEST = 12;

/** What a replica has in a slot of its log. */
export const SIGNS = { accepted: "○", chosen: "●", executed: "✓" } as const;

export function shortened(text: string, longest = LONGEST): string {
  return text.length <= longest ? text : `${text.slice(0, longest - 1)}…`;
}

export function valuesText(texts: readonly string[], longest = LONGEST): string {
  const all = texts.join(", ");
  return all.length <= longest || texts.length === 1 ? shortened(all, longest) : `${texts.length} slots`;
}

const chosenLabel = (upTo: number): string => (upTo === 1 ? "slot 1 is chosen" : `chosen up to ${upTo}`);

export function labelOf({ message, purpose }: Flight): string {
  switch (message.kind) {
    case "heartbeat":
      return { read: "still leader?", lease: "lease?", routine: "heartbeat" }[purpose ?? "routine"];
    case "readIndex":
      return "may I read?";
    case "readIndexReply":
      return `read after ${message.slot}`;
    case "prepare":
      return `prepare ${ballotText(message.ballot)}`;
    case "promise": {
      const votes = message.accepted.map((vote) => textOf(vote.value)).join(", ");
      const facts = [
        ...(reportsChosen(message) ? [chosenLabel(message.chosenUpTo)] : []),
        ...(votes === "" ? [] : [`has ${shortened(votes)}`]),
      ];
      return `promise ${ballotText(message.ballot)}${facts.length === 0 ? "" : `: ${facts.join(", ")}`}`;
    }
    case "accept": {
      const values = valuesText(message.values.map(textOf));
      return `accept ${ballotText(message.ballot)}: ${values}`;
    }
    case "accepted":
      return `accepted ${ballotText(message.ballot)}`;
    case "reject":
      return `reject ${ballotText(message.ballot)}`;
    case "canvass":
      return "pre-vote";
    case "canvassReply":
      return message.willing ? "would follow" : "would not";
    case "heartbeatAck":
      if (purpose === "lease") return grantsLease(message) ? "granted" : "not yet";
      return purpose === "read" ? "yes" : "ok";
    case "learn":
      return `asks for slot ${message.fromSlot}`;
    case "learned":
      return `chosen: ${valuesText(message.entries.map(({ value }) => textOf(value)))}`;
    case "forward":
      return "forward";
    case "forwarded":
      return chosenLabel(message.chosenUpTo);
    default:
      return message.kind;
  }
}

export function tintOf(message: Message): Tint {
  return message.kind === "reject" ? "refusal" : phaseOf(message);
}

/** Answers have an outline, requests are filled. */
export function isAnswer({ kind }: Message): boolean {
  return [
    "promise",
    "accepted",
    "reject",
    "canvassReply",
    "heartbeatAck",
    "learned",
    "readIndexReply",
  ].includes(kind);
}
