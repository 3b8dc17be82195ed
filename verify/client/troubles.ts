// The faults that aim at clients: their connections, sessions and logins, and the history that their watches need.

import { failureOf } from "../../src/server/etcd/calls/errors.js";
import { injects } from "../search/current-run.js";
import { AUTH, type Client, ifRefused, KV } from "../server/clients/client.js";
import type { Network } from "./network.js";
import type { World } from "./world.js";

const WEIGHTS = { loseReplies: 8, hold: 4, cutOff: 1, expireSessions: 3, endLogins: 1, compact: 1 };

export class Troubles {
  readonly #world: World;
  readonly #network: Network;
  readonly #root: Client;

  constructor(world: World, network: Network, root: Client) {
    this.#world = world;
    this.#network = network;
    this.#root = root;
  }

  /** Resolves after `ms`. What it has begun may last a few seconds longer. */
  async run(ms: number): Promise<void> {
    const { log, dice } = this.#world;
    const pauseMs = dice.pick([200, 600, 2000]);
    const troubles: Record<keyof typeof WEIGHTS, () => Promise<unknown>> = {
      loseReplies: async () => this.#loseReplies(),
      hold: async () => this.#hold(),
      cutOff: async () => this.#cutOff(),
      expireSessions: () => this.#expireSessions(),
      endLogins: () => this.#root.call(AUTH.userChangePassword, { name: "root", password: "root" }),
      compact: () => this.#compact(),
    };
    for (const end = log.now + ms; log.now < end; await log.sleep(dice.below(pauseMs))) {
      const kind = dice.weighted(WEIGHTS);
      if (!injects(kind)) continue;
      log.tell("-", `trouble: ${kind}`);
      troubles[kind]().catch(ifRefused).catch(log.fail);
    }
  }

  #loseReplies(): void {
    for (const connection of this.#network.connections)
      connection.losesReply ||= this.#world.dice.chance(0.6);
  }

  #hold(): void {
    const { dice } = this.#world;
    for (const connection of this.#network.connections) {
      if (dice.chance(0.4)) connection.hold(dice.pick(["requests", "replies"] as const), dice.below(4000));
    }
  }

  /** The clients reach no member, although the cluster works. */
  #cutOff(): void {
    const { log, dice, site } = this.#world;
    const ms = dice.below(4000);
    for (const address of site.listed) this.#network.unreachable.set(address, log.now + ms);
    for (const connection of this.#network.connections) {
      connection.hold("replies", ms);
      connection.hold("requests", ms);
    }
  }

  /** What the leader does with sessions that were unused for an hour. */
  async #expireSessions(): Promise<void> {
    const { site, reached } = this.#world;
    const process = site.leaders[0]?.process;
    if (!process?.api || process.life.isPaused) return;
    const { replica } = process.member!;
    try {
      const answer = await replica.read({ kind: "sessions" }, { local: true });
      if (answer.kind !== "sessions" || answer.sessions.length === 0) return;
      await replica.propose({ kind: "sessionExpiry", sessions: answer.sessions });
      reached.add("the sessions expire");
    } catch (error) {
      if (failureOf(error, false) === null) throw error;
    }
  }

  async #compact(): Promise<void> {
    const { truth } = this.#world;
    const { revision } = truth.floor();
    truth.askedCompactions.add(revision);
    await this.#root.call(KV.compact, { revision });
  }
}
