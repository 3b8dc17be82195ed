// What a replica's thread tells the program unasked: readings, events and lines of the log.
// Rule: that is bounded however long the program is blocked, because one update waits for the receipt of the last.
import type { Clock } from "../../base/clock.js";
import { every } from "../../base/wait.js";
import type { Readings } from "../check-replica.js";
import type { Logger, ReplicaEvents } from "../replica/status.js";
import type { Notice, Update } from "./control-calls.js";
import { encodeError, withError } from "./sent-error.js";

export const MAX_WAITING_NOTICES = 1000;
/** The status is compared with the last one at this interval. */
const CHECK_MS = 250;
/** Counters change all the time, so they are sent only with every so many checks. */
const CHECKS_PER_UPDATE = 4;

export interface UpdateRoute {
  read(): Readings;
  /** Resolves when the program has it. */
  send(update: Update): Promise<void>;
}

export class Updates {
  readonly #clock: Clock;
  /** It is null before `start` and after `stop`. */
  #route: UpdateRoute | null = null;
  #notices: Notice[] = [];
  #dropped = 0;
  /** The program's readings are out of date. */
  #isDue = false;
  /** How many updates the program has yet to confirm. */
  #unconfirmed = 0;
  #quietChecks = 0;
  #lastSummary = "";
  #stopChecks = (): void => {};

  /** The replica writes to this in place of the program's logger. */
  readonly logger: Logger = {
    info: (fields, text) => this.#log("info", fields, text),
    warn: (fields, text) => this.#log("warn", fields, text),
    error: (fields, text) => this.#log("error", fields, text),
  };

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  start(route: UpdateRoute): void {
    this.#route = route;
    this.#stopChecks = every(this.#clock, CHECK_MS, () => this.#check(route));
  }

  /** Sends the last update. */
  stop(): void {
    this.send();
    this.#stopChecks();
    this.#route = null;
  }

  emit(name: keyof ReplicaEvents, event: object): void {
    this.#add({ kind: "event", name, fields: withError(event, encodeError) });
  }

  /** For `process.emitWarning`, whose listeners are in the program's thread. */
  warn(text: string): void {
    this.#add({ kind: "warning", text });
  }

  /** The readings have changed. They go with the next answer, or by themselves once the program can take them. */
  invalidate(): void {
    if (this.#isDue) return;
    this.#isDue = true;
    this.#clock.soon(() => this.#sendUnasked());
  }

  /** Call this with each answer to the program. */
  sendIfDue(): void {
    if (this.#isDue) this.send();
  }

  send(): void {
    if (this.#route === null) return;
    const readings = this.#route.read();
    const update = { readings: JSON.stringify(readings), notices: this.#notices, dropped: this.#dropped };
    this.#lastSummary = summaryOf(readings);
    this.#notices = [];
    this.#dropped = 0;
    this.#isDue = false;
    this.#quietChecks = 0;
    this.#unconfirmed += 1;
    void this.#route.send(update).then(() => {
      this.#unconfirmed -= 1;
      this.#sendUnasked();
    });
  }

  #sendUnasked(): void {
    if (this.#unconfirmed === 0) this.sendIfDue();
  }

  #check(route: UpdateRoute): void {
    this.#quietChecks += 1;
    this.#isDue ||= this.#quietChecks > CHECKS_PER_UPDATE || summaryOf(route.read()) !== this.#lastSummary;
    this.#sendUnasked();
  }

  #log(level: keyof Logger, fields: object, text: string): void {
    this.#add({ kind: "log", level, fields: withError(fields, encodeError), text });
  }

  #add(notice: Notice): void {
    this.invalidate();
    if (this.#notices.length < MAX_WAITING_NOTICES) {
      this.#notices.push(notice);
      return;
    }
    this.#dropped += 1;
    // A listener must hear of the present leader last.
    if (notice.kind === "event" && notice.name === "leader") this.#notices[MAX_WAITING_NOTICES - 1] = notice;
  }
}

/** It stays the same while the replica is idle. */
function summaryOf({ status, members }: Readings): string {
  return JSON.stringify([{ ...status, counters: null }, members]);
}
