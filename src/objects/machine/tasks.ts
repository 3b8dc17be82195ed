// What the leader of a Paxos group of objects can be asked to do. A task is not logged: its changes are, in a batch.
// Those that nodes send each other are a released format, with the names of their fields.
import type { Queue, WorkKind } from "../store/message-records.js";
import type { Ticket } from "./call-sessions.js";
import type { EncodedValue } from "./formats/value.js";
import type { Call, DueAlarm, FailedEffect } from "./operations.js";

/** What a command has returned or thrown, as it is. */
export interface Original {
  readonly isRefusal: boolean;
  readonly value: unknown;
}

export interface LocalCaller {
  /** Tells it whatever the outcome cannot carry, after each run. */
  onOriginal(batch: string, original: Original): void;
}

/** A program's call of a command of one object. Its result is the outcome. */
export interface CallTask {
  readonly kind: "call";
  readonly ticket: Ticket;
  /** Of the object. */
  readonly id: string;
  readonly command: string;
  /** The caller's idempotency key; empty if there is none. */
  readonly once: string;
  readonly argument: EncodedValue;
  /** An earlier attempt got no answer, perhaps because the command never returns. */
  readonly isRetry: boolean;
  /** Only with one shard, and it does not travel to another node. */
  readonly caller: LocalCaller | null;
}

/** Messages on their way from one shard to another. */
export interface Parcel {
  readonly channel: string;
  /** The number of the first record. */
  readonly first: number;
  readonly records: readonly Uint8Array[];
  /** The objects of which the sender wants to know whether their inboxes are full. */
  readonly receivers: readonly string[];
}

/** Of a queue that has reached its limit. */
export interface Fullness extends Pick<Queue, "distance"> {
  readonly isTwiceFull: boolean;
}

/** By object. */
export type FullInboxes = ReadonlyMap<string, Fullness>;

export interface WorkName {
  readonly kind: WorkKind;
  /** The id of the object that has the alarm, has asked for the effect, or is to get the message. */
  readonly object: string;
  /** The command of an alarm, or else the id of the effect or the message. */
  readonly id: string;
}

/** Any node may ask for these, and ask again. */
export type RemoteTask =
  /** Its result is `FullInboxes`. */
  | { readonly kind: "accept"; readonly parcel: Parcel }
  /** Its result says whether there was such work. */
  | { readonly kind: "cancel"; readonly work: WorkName }
  /** Deletes some objects of a type. Its result says if there were any. */
  | { readonly kind: "purge"; readonly type: string }
  // The rest needs protocol version 8.
  /** Makes failing work or a dead letter due now. Its result says whether there was such work. */
  | { readonly kind: "retry"; readonly work: WorkName }
  /** Its result says whether the refusal of that call was deleted. */
  | { readonly kind: "forgetRefusal"; readonly call: Omit<Call, "argument"> }
  /** The leader that has begun this effect has survived it. */
  | { readonly kind: "effectSurvived"; readonly id: string }
  /** Takes `onRefused` from some messages in an inbox that a type has sent. Returns whether it found any. */
  | { readonly kind: "orphan"; readonly type: string; readonly inbox: string }
  /** Its result says whether that call still has a refusal, which is now final. */
  | { readonly kind: "keepRefusal"; readonly call: Omit<Call, "argument"> };

/** An object's alarms, or its inbox. */
export interface WorkSource {
  readonly kind: "alarm" | "message";
  readonly object: string;
}

/** Takes a type that has been purged out of a shard's catalog. Any copy can do that, without a batch. */
export interface ForgetType {
  readonly kind: "forgetType";
  readonly type: string;
}

export type Task =
  | CallTask
  | RemoteTask
  /** The result of these two is the `ObjectFailed` to report, or null. */
  | { readonly kind: "alarm"; readonly due: DueAlarm }
  /** Runs the object's first message, unless that has failed more than `failures` times. */
  | { readonly kind: "receive"; readonly id: string; readonly failures: number }
  /** See `run/attempts.ts`. The result of the first is a `Verdict`. */
  | { readonly kind: "beginAttempt" | "endAttempt"; readonly source: WorkSource }
  /** Its result is the `ObjectFailed` to report if the effect is paused, or null. */
  | { readonly kind: "beginEffect"; readonly id: string }
  | { readonly kind: "dropNote"; readonly id: string }
  | { readonly kind: "effectDone"; readonly id: string }
  | { readonly kind: "effectFailed"; readonly failed: FailedEffect; readonly error: string }
  /** The shard at the other end has the channel's messages up to that number. */
  | { readonly kind: "delivered"; readonly channel: string; readonly upTo: number }
  | { readonly kind: "reviewPin"; readonly id: string; readonly isEffectPending: boolean }
  /** Makes a row due now, which a wrong clock has put off. */
  | { readonly kind: "redate"; readonly table: "effects" | "inboxes"; readonly id: string };
