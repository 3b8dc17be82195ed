// The error for a program's function that fails without having been called by a client.
import { shareErrors } from "../../base/shared-errors.js";
import { messageOf } from "../../base/thrown.js";
import { describeId, keyIn, typeIn } from "./ids.js";

const NEXT = {
  MIGRATION_FAILED: "this object cannot be used until the migration is corrected",
  ALARM_FAILED: "it will be retried",
  EFFECT_FAILED: "it will be retried",
  MESSAGE_FAILED: "it will be retried, and later messages to this object wait for it",
  MESSAGE_REFUSED: "it is dropped, because it was sent without onRefused",
};

/** What becomes of the work instead, once all nodes run Synod 0.6.0. */
export const KEPT_AS_DEAD_LETTER =
  "it was sent without onRefused, so it is kept as a dead letter: see pending({ dead: true }), and retry";
export const SET_ASIDE =
  "it is set aside: correct the program, find it with pending({ failing: true }), and call retry";

/**
 * A migration, an alarm, an effect or a message of one object has failed with `cause`. This is the `error` of a `fault`
 * event. Calls of an object whose migration fails also reject with it, and have no effect.
 */
export class ObjectFailed extends Error {
  override readonly name = "ObjectFailed";
  readonly code: "MIGRATION_FAILED" | "ALARM_FAILED" | "EFFECT_FAILED" | "MESSAGE_FAILED" | "MESSAGE_REFUSED";
  readonly type: string;
  readonly key: string;

  constructor(
    code: ObjectFailed["code"],
    id: string,
    what: string,
    cause: unknown,
    next: string = NEXT[code],
  ) {
    const relation = code === "MESSAGE_FAILED" || code === "MESSAGE_REFUSED" ? "to" : "of";
    super(`${what} ${relation} ${describeId(id)} has failed (${messageOf(cause)}): ${next}`, { cause });
    this.code = code;
    this.type = typeIn(id);
    this.key = keyIn(id);
  }
}

shareErrors("objects", { ObjectFailed });
