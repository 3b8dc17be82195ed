// Short names for messages in flight, and the phase that gives them their colour.
import type { Message } from "../../paxos/terms/message.js";
import { textOf } from "../model/replica.js";
import { ballotText } from "../model/wording.js";

export type Tint = "phase1" | "phase2" | "refusal" | "news";

const LONGEST = 12;

/** What a replica has in a slot of its log. */
export const SIGNS = { accepted: "○", chosen: "●", executed: "✓" } as const;

export function shortened(text: string, longest = LONGEST): string {
  return text.length <= longest ? text : `${text.slice(0, longest - 1)}…`;
}

export function labelOf(message: Message): string {
  switch (message.kind) {
    case "prepare":
      return `prepare ${ballotText(message.ballot)}`;
    case "promise": {
      const votes = message.accepted.map((vote) => textOf(vote.value)).join(", ");
      return `promise ${ballotText(message.ballot)}${votes === "" ? "" : ` · ${shortened(votes)}`}`;
    }
    case "accept": {
      const [first, ...more] = message.values;
      const values = more.length === 0 ? shortened(textOf(first!)) : `${more.length + 1} slots`;
      return `accept ${ballotText(message.ballot)} · ${values}`;
    }
    case "accepted":
      return `accepted ${ballotText(message.ballot)}`;
    case "reject":
      return `no: ${ballotText(message.promised)}`;
    case "canvassReply":
      return message.willing ? "yes" : "no";
    case "heartbeatAck":
      return "ok";
    case "learn":
      return `from ${message.fromSlot}?`;
    case "learned":
      return `learned ${shortened(message.entries.map((entry) => textOf(entry.value)).join(", "))}`;
    case "forward":
      return `for the leader`;
    case "forwarded":
      return message.chosenUpTo === 1 ? "chosen: 1" : `chosen: 1 to ${message.chosenUpTo}`;
    default:
      return message.kind;
  }
}

export function tintOf({ kind }: Message): Tint {
  if (kind === "prepare" || kind === "promise") return "phase1";
  if (kind === "accept" || kind === "accepted") return "phase2";
  return kind === "reject" ? "refusal" : "news";
}

/** Answers have an outline, requests are filled. */
export function isAnswer({ kind }: Message): boolean {
  return ["promise", "accepted", "reject", "canvassReply", "heartbeatAck", "learned"].includes(kind);
}
