// All clients of a run. Calls begin at random times, whether or not earlier ones were answered.
import { shortOfMemory } from "../../../src/server/etcd/calls/errors.js";
import { Admin, USERS } from "./admin.js";
import { Client, ifRefused, isRefusal } from "./client.js";
import { type Ground, PREFIXES } from "./ground.js";
import { holdLease } from "./leases.js";
import { watchAndPut } from "./new-watch.js";
import { get, list, readWithMaxAge, saveBackup } from "./reads.js";
import { Watcher } from "./watcher.js";
import { deleteRange, put, putInSession, txn } from "./writes.js";

/** Mean time between two calls. */
const PACE_MS = 30;

export class Workload {
  readonly root: Client;
  readonly admin: Admin;
  /** Root's, so it always has the right. */
  readonly watcher: Watcher;
  readonly #ground: Ground;
  readonly #clients: readonly Client[];
  isOn = false;

  constructor(ground: Ground) {
    const { site } = ground;
    this.#ground = ground;
    this.root = new Client(site, "root");
    this.admin = new Admin(ground, this.root);
    this.#clients = [this.root, ...USERS.map((user, i) => new Client(site, user, i === 1))];
    this.watcher = new Watcher(ground, this.root, site.dice.pick(PREFIXES));
    for (const watcher of [
      this.watcher,
      new Watcher(ground, site.dice.pick(this.#clients.slice(1)), site.dice.pick(PREFIXES)),
    ])
      watcher.run().catch(site.log.fail);
    this.#next();
  }

  #next(): void {
    const { log, dice, machines } = this.#ground.site;
    log.time.after(2 * PACE_MS * dice.next(), () => {
      if (this.isOn && machines.some(({ process }) => process?.api))
        this.#ask()
          .catch((error) => this.#onFailed(error))
          .catch(log.fail);
      this.#next();
    });
  }

  #onFailed(error: Error): void {
    if (error.message === shortOfMemory().message)
      this.#ground.site.log.reach("a write is refused for lack of memory");
    if (isRefusal(error, "tooManyLeases")) this.#ground.site.log.reach("a user has too many leases");
    ifRefused(error);
  }

  async #ask(): Promise<void> {
    const ground = this.#ground;
    const { dice, settings, log, machines } = ground.site;
    const client = dice.pick(this.#clients);
    const calls = {
      put: () => put(ground, client),
      txn: () => txn(ground, client),
      deleteRange: () => deleteRange(ground, client),
      putInSession: () => putInSession(ground, client),
      holdLease: () => holdLease(ground, client),
      get: async () => {
        await get(ground, client);
        if (machines.some(({ member }) => member?.replica.leadingBallot && member.replica.roster?.lease?.ms))
          log.reach("a read is answered while the leader has a lease");
      },
      watchAndPut: () => watchAndPut(ground, client),
      list: () => list(ground, client),
      readWithMaxAge: () => readWithMaxAge(ground),
      saveBackup: () => saveBackup(ground, this.root),
      changeRights: () => this.admin.changeRights(),
      maintain: () => this.admin.maintain(),
    };
    const weights = {
      put: 20,
      txn: 10,
      deleteRange: 3,
      putInSession: 3,
      holdLease: 3,
      get: 12,
      list: 22,
      watchAndPut: 3,
      readWithMaxAge: 8,
      saveBackup: 0.4,
      changeRights: settings.hasUsers ? 14 : 0,
      maintain: 3,
    };
    await calls[dice.chooseWeighted("call", weights)]();
  }
}
