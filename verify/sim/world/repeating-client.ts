// A program whose writes belong to a session, so that it may repeat them at any replica when an answer is late or lost.
// Rule: whoever repeats such a write gets the first answer (22).

import { bytesEqual } from "../../../src/base/bytes.js";
import type { Random } from "../../../src/base/random.js";
import { encodeAnswer } from "../../../src/server/kv/requests/answer-codec.js";
import type { ClientCommand, KvCommand, KvResult } from "../../../src/server/kv/state/commands.js";
import { streamOf } from "../../dice.js";
import type { Recorded } from "../observer/execution-order.js";
import { InvariantBroken, payloadKey } from "../observer/ghost.js";
import type { Host } from "./host.js";
import { commandOf, outcomeOf } from "./kv-calls.js";
import { Requests } from "./requests.js";
import type { World } from "./world.js";

/** Mean time between two requests. A write without an answer by then is repeated. */
const PACE_MS = 800;
/** Processes of a history with these numbers repeat their writes. */
const FIRST_PROCESS = 2000;
const KEYS = 4;
/** One answer in so many is lost on the way. */
const LOST_EVERY = 4;

interface Write {
  readonly recorded: Recorded;
  readonly number: number;
  readonly command: KvCommand;
  /** The first answer, encoded, even if it was lost. */
  first: Uint8Array | null;
}

export class RepeatingClient {
  readonly #world: World;
  readonly #number: number;
  readonly #random: Random;
  readonly #requests: Requests;
  readonly #history: Recorded[];
  /** 0: it has none yet. */
  #session = 0;
  #settled = 0;
  #write: Write | null = null;
  #isStopped = false;

  constructor(world: World, number: number, history: Recorded[]) {
    this.#world = world;
    this.#number = number;
    this.#random = streamOf(world.options.seed, `repeating client ${number}`);
    this.#requests = new Requests(`again${number}`, this.#random, KEYS);
    this.#history = history;
  }

  start(): void {
    this.#world.queue.after(2 * PACE_MS * this.#random.next(), () => {
      if (this.#isStopped) return;
      this.#act();
      this.start();
    });
  }

  stop(): void {
    this.#isStopped = true;
  }

  #act(): void {
    const up = [...this.#world.hosts.values()].filter(({ isServer }) => isServer);
    const host = up[this.#random.below(Math.max(1, up.length))];
    if (host === undefined) return;
    if (this.#session === 0) {
      this.#propose(host, { kind: "sessionOpen", id: this.#number }, (result) => {
        if (result.kind === "sessionOpen" && this.#session === 0) this.#session = result.id;
      });
      return;
    }
    if (this.#write !== null) this.#world.reach("a client repeats a write");
    const write = this.#write ?? this.#nextWrite();
    this.#write = write;
    this.#propose(host, write.command, (result) => this.#onAnswer(write, result));
  }

  #nextWrite(): Write {
    let request = this.#requests.next();
    while (request.kind === "get") request = this.#requests.next();
    const number = this.#settled + 1;
    const write = { session: this.#session, number, settled: this.#settled };
    const command: KvCommand = { kind: "sessionWrite", write, command: commandOf(request) as ClientCommand };
    const recorded: Recorded = {
      process: FIRST_PROCESS + this.#number,
      call: this.#world.queue.now,
      return: Number.POSITIVE_INFINITY,
      request,
      outcome: { kind: "unknown" },
      payload: payloadKey(this.#world.executions.encode(command)),
    };
    this.#history.push(recorded);
    return { recorded, number, command, first: null };
  }

  #propose(host: Host, command: KvCommand, onAnswer: (result: KvResult) => void): void {
    const replica = host.replica!;
    host.ask(1);
    const end = () => {
      if (host.replica === replica) host.ask(-1);
    };
    replica.propose(command).then(
      (result) => {
        end();
        onAnswer(result);
      },
      // Whatever the error means, the request is repeated.
      end,
    );
  }

  #onAnswer(write: Write, result: KvResult): void {
    // A copy that was in flight for longer than the client needed it.
    if (result.kind === "refused" && result.refusal === "writeNumber" && write.number <= this.#settled)
      return;
    const answer = encodeAnswer(result);
    if (write.first !== null && !bytesEqual(write.first, answer)) {
      const what = `client ${write.recorded.process} gets another answer when it repeats write ${write.number}`;
      this.#world.violate(new InvariantBroken(`exactlyOnce: ${what}`));
    }
    write.first ??= answer;
    if (write !== this.#write || this.#random.below(LOST_EVERY) === 0) return;
    write.recorded.outcome = outcomeOf(result) ?? { kind: "failed" };
    write.recorded.return = this.#world.queue.now;
    this.#settled = write.number;
    this.#write = null;
  }
}
