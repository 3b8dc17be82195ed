// The model's messages: each runs once, after those that its sender has sent to the same object before, and a refusal
// comes back like a message.
import { isDeepStrictEqual } from "node:util";
import type { Refusal } from "../../src/objects/index.js";
import { demand } from "../server/checks/answers.js";
import { type Action, type Address, type Invocation, nameOf, REFUND, refundOf } from "./program.js";
import type { Situation } from "./situations.js";

/** Why a command has failed: the text that it threw, or what Synod has found. */
export type Reason = { readonly text: string } | "too large" | "too slow" | "canceled";

export interface ModelMessage {
  readonly name: string;
  readonly from: Address;
  readonly to: Address;
  readonly command: string;
  readonly action: Action;
  readonly wantsRefund: boolean;
  /** The message of whose refusal it tells. */
  readonly refused: { readonly message: ModelMessage; readonly reason: Reason } | null;
  /** The model's instants from which it exists, and from which it no longer does. */
  readonly sentAt: number;
  endedAt: number;
}

export function fits(reason: Reason, error: { readonly message: string; readonly code?: unknown }): boolean {
  if (reason === "too large") return /1 MiB/.test(error.message);
  if (reason === "too slow") return error.code === "TOOK_TOO_LONG";
  return reason === "canceled" ? error.code === "CANCELED" : error.message === reason.text;
}

export const isBetweenSame = (one: ModelMessage, other: ModelMessage): boolean =>
  nameOf(one.from) === nameOf(other.from) && nameOf(one.to) === nameOf(other.to);

export class Mail {
  /** By name, in the order in which they were sent. */
  readonly all = new Map<string, ModelMessage>();
  /** Those that have not ended, in the same order. */
  readonly pending = new Set<ModelMessage>();
  /** The names of those that were refused with nobody to tell. */
  readonly dead = new Set<string>();
  readonly #reached: Set<Situation>;

  constructor(reached: Set<Situation>) {
    this.#reached = reached;
  }

  post(given: Omit<ModelMessage, "name" | "endedAt">): void {
    const message = { ...given, name: given.action.message!, endedAt: Number.POSITIVE_INFINITY };
    if ([...this.pending].some((other) => isBetweenSame(other, message)))
      this.#reached.add("several messages wait between two objects");
    this.all.set(message.name, message);
    this.pending.add(message);
  }

  /** `what` has happened to it. */
  find(name: string, what: string): ModelMessage {
    const message = this.all.get(name)!;
    demand(
      this.pending.has(message),
      () => `messageOnce: ${name} ${what}, but ${message ? "has ended before" : "was never sent"}`,
    );
    return message;
  }

  /** Returns the message that runs, if it may. */
  check(invocation: Invocation): ModelMessage {
    const { action, command, refusal } = invocation;
    const message = this.find(action.message!, "runs");
    demand(
      nameOf(message.to) === nameOf(invocation) &&
        message.command === command &&
        isDeepStrictEqual(message.action, action),
      () => `messageIntact: ${message.name} runs ${command} of ${nameOf(invocation)}`,
    );
    const first = [...this.pending].find((other) => isBetweenSame(other, message))!;
    demand(first === message, () => `messagesInOrder: ${message.name} overtakes ${first.name}`);
    if (refusal !== null) checkRefusal(message, refusal);
    return message;
  }

  end(message: ModelMessage, instant: number): void {
    this.pending.delete(message);
    message.endedAt = instant;
  }

  /** Returns the cents that are lost with it. */
  refuse(message: ModelMessage, reason: Reason, instant: number): number {
    const { from, to, action, wantsRefund } = message;
    this.end(message, instant);
    if (!wantsRefund && reason !== "canceled") this.dead.add(message.name);
    if (!wantsRefund) return action.cents ?? 0;
    const refund = { command: REFUND, action: refundOf(action), wantsRefund: false };
    this.post({ ...refund, from: to, to: from, refused: { message, reason }, sentAt: instant });
    return 0;
  }
}

function checkRefusal({ name, refused }: ModelMessage, refusal: Refusal<Action>): void {
  const { to, command, action } = refused!.message;
  demand(
    isDeepStrictEqual(refusal.message, { type: to.type, key: to.key, command, argument: action }) &&
      fits(refused!.reason, refusal.error),
    () => `refusalIntact: ${name} for ${JSON.stringify(refused!.reason)} is ${JSON.stringify(refusal)}`,
  );
}
