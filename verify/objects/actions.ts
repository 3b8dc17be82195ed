// Draws the arguments of commands, with all that they will cause: alarms, effects and messages.
import type { Dice } from "../dice.js";
import type { Site } from "../world/site.js";
import {
  type Action,
  type Address,
  commandsIn,
  FOR_EVER,
  KEYS,
  Release,
  type Send,
  type Step,
} from "./program.js";

/** Where and how an action will run. */
interface Occasion extends Address {
  readonly kind: "call" | "alarm" | "message";
  readonly command: string;
  /** The earliest time. */
  readonly at: number;
}

export class Actions {
  readonly #site: Site;
  readonly #dice: Dice;
  /** The last id. */
  count = 0;

  constructor(site: Site) {
    this.#site = site;
    this.#dice = site.dice.fork("actions");
  }

  /** One that succeeds. */
  plain(steps: readonly Step[] = []): Action {
    this.count += 1;
    return { id: this.count, steps, failsUntil: 0, isTooLarge: false };
  }

  /** An alarm fails only for a while. */
  draw(occasion: Occasion): Action {
    const dice = this.#dice;
    const { kind, at } = occasion;
    const steps: Step[] = [];
    for (let left = dice.below(kind === "call" ? 3 : 2); left > 0; left -= 1)
      steps.push(...this.#drawSteps(occasion, steps.length));
    const end = dice.weighted({ succeed: 78, remove: 8, throw: kind === "message" ? 25 : 12, grow: 2 });
    if (end === "remove" || (end === "throw" && dice.chance(0.2))) steps.push({ kind: "remove" });
    const until = kind === "alarm" ? at + dice.below(2500) : FOR_EVER;
    const failsUntil = end === "throw" || end === "grow" ? until : 0;
    return { ...this.plain(steps), failsUntil, isTooLarge: end === "grow" };
  }

  #drawSteps(occasion: Occasion, number: number): Step[] {
    const dice = this.#dice;
    // These are sure to be in force.
    const command = dice.pick([occasion.command, ...commandsIn(Release.first)]);
    const kind = dice.chooseWeighted("step", { schedule: 4, cancel: 1, effect: 2, send: 2 });
    if (kind === "cancel") return [{ kind, command }];
    if (kind === "effect") return [{ kind, number }];
    if (kind === "send") return this.#drawSends(occasion, number);
    const at = occasion.at + dice.below(dice.choose("maxAlarmDelayMs", [600, 3000]));
    return [{ kind, command, at, action: this.draw({ ...occasion, kind: "alarm", command, at }) }];
  }

  /** Most go to the next room, and some come in a row, so that their order matters. */
  #drawSends({ key, at }: Occasion, number: number): Send[] {
    const dice = this.#dice;
    const to: Address = dice.chance(0.5)
      ? { type: "room", key: KEYS[(KEYS.indexOf(key) + 1) % KEYS.length]! }
      : { type: dice.pick(["room", "cart"]), key: dice.pick(KEYS) };
    return Array.from({ length: dice.pick([1, 1, 1, 3]) }, (_, i) => {
      const command = dice.pick(commandsIn(Release.withCarts));
      const action = this.draw({ ...to, kind: "message", command, at });
      return this.send(to, command, action, number + i);
    });
  }

  /** Steps that begin a chain of messages from room to room, each of which sends the next. */
  chain(length: number, number = 0): Send[] {
    if (length === 0) return [];
    const to = { type: "room", key: this.#dice.pick(KEYS) } as const;
    return [this.send(to, "one", this.plain(this.chain(length - 1)), number)];
  }

  send(to: Address, command: string, given: Action, number: number): Send {
    const { log } = this.#site;
    const dice = this.#dice;
    const refundFailsUntil = dice.decide("refundFails", 0.1) ? log.time.wallNow() + dice.below(1500) : 0;
    const action = { ...given, cents: 1 + dice.below(1000), refundFailsUntil };
    return { kind: "send", ...to, number, command, action, wantsRefund: dice.chance(0.7) };
  }
}
