// The parts of which the playground makes its sentences, and what each of them is told about.
import { type Ballot, replicaOf, roundOf, type Slot } from "../../paxos/terms/ballot.js";
import type { Message, PromiseMessage } from "../../paxos/terms/message.js";
import type { Flight, ReplicaView, WorldView } from "./view.js";

export interface Story {
  /** One or two sentences. */
  readonly what: string;
  /** Why the replica does that, or what would go wrong otherwise; may be empty. */
  readonly why: string;
  readonly rules: readonly string[];
  /** `chosen`: something was decided. `broken`: something went wrong that never may. */
  readonly tone: "plain" | "refused" | "chosen" | "broken";
}

/** What a step changed, at the replica that it happened to. */
export interface Change {
  readonly before: ReplicaView;
  readonly after: ReplicaView;
  readonly sent: readonly Flight[];
  readonly view: WorldView;
}

/** `2.5`: round 2 of replica 5. */
export function ballotText(ballot: Ballot): string {
  return ballot === 0 ? "none" : `${roundOf(ballot)}.${replicaOf(ballot)}`;
}

export const story = (what: string, why = "", ...rules: string[]): Story => ({
  what,
  why,
  rules,
  tone: "plain",
});
export const refusal = (what: string, why: string, ...rules: string[]): Story => ({
  ...story(what, why, ...rules),
  tone: "refused",
});

export const quoted = (text: string): string => (text === "no-op" ? "a no-op" : `“${text}”`);

export function listOf(items: readonly (string | number)[]): string {
  if (items.length < 2) return items.join("");
  return `${items.slice(0, -1).join(", ")} and ${items.at(-1)}`;
}

export const capitalized = (text: string): string => text.charAt(0).toUpperCase() + text.slice(1);

/** More values than this are not listed one by one. */
export const FEW = 2;

export const slotsText = (from: Slot, to: Slot): string =>
  from === to ? `slot ${from}` : `slots ${from} ${to === from + 1 ? "and" : "to"} ${to}`;

export const chosenText = (upTo: Slot): string =>
  upTo === 1 ? "slot 1 is chosen" : `all slots up to ${upTo} are chosen`;

/** For slots that its sender knows to be chosen, a promise has no votes: it says that they are chosen (A1). */
export const reportsChosen = ({ from, chosenUpTo }: PromiseMessage): boolean => chosenUpTo >= from;

export function kindName(message: Message): string {
  if (message.kind === "forwarded") return "news of what is chosen";
  if (message.kind === "accepted") return "vote";
  if (message.kind === "reject") return "rejection";
  if (message.kind === "forward") return "forwarded command";
  if (message.kind === "learn") return "request for chosen values";
  if (message.kind === "learned") return "list of chosen values";
  if (message.kind === "readIndex") return "question about a read";
  if (message.kind === "readIndexReply") return "answer about a read";
  if (message.kind === "transfer") return "request to take over";
  if (message.kind === "heartbeatAck") return "answer to a heartbeat";
  if (message.kind === "canvass") return "pre-vote";
  if (message.kind === "canvassReply") return "answer to a pre-vote";
  return message.kind;
}
