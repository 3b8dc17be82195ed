// A client without a login that asks each member for keys from the moment that it starts. Such a member goes through
// old states, in which authentication may have been off.
import type { KvMachine } from "../../../src/server/kv/machine.js";
import type { Machine } from "../../world/machine.js";
import { demand } from "../checks/answers.js";
import { Client, ifRefused, KV, MAINTENANCE, WATCH } from "./client.js";
import { allOf, type Ground } from "./ground.js";

const CALLS = 25;
const KEYS = allOf("a/");

export class EarlyCaller {
  readonly #ground: Ground;
  readonly #client: Client;
  /** For each disk, the rights that were confirmed when it was first used, and whether it has stored a user. */
  readonly #disks = new WeakMap<Machine["disk"], { readonly rights: number; hasUsers: boolean }>();

  constructor(ground: Ground) {
    this.#ground = ground;
    // Its certificate names nobody, and so it never tries to log in.
    this.#client = new Client(ground.site, "", true);
  }

  onOpened(name: string, store: KvMachine): void {
    const { site, truth } = this.#ground;
    const machine = site.machines.find((one) => one.name === name);
    if (machine === undefined) return;
    const { rights } = truth.floor();
    const isNew = !this.#disks.has(machine.disk);
    const disk = this.#disks.get(machine.disk) ?? { rights, hasUsers: false };
    this.#disks.set(machine.disk, disk);
    const commit = store.commit.bind(store);
    store.commit = async (slot, meta) => {
      const { areUsed } = store.access.accounts;
      await commit(slot, meta);
      disk.hasUsers ||= areUsed;
    };
    const since = disk.hasUsers ? rights : disk.rights;
    if (this.#wasOpen(since)) return;
    site.log.reach(
      isNew ? "a stranger calls a member that joins" : "a stranger calls a member that restarts",
    );
    this.#keepAsking(machine, since).catch(site.log.fail);
  }

  #wasOpen(since: number): boolean {
    return this.#ground.truth.rights.verdicts.slice(since).some((verdict) => verdict("", "read", "a/"));
  }

  async #keepAsking(at: Machine, since: number): Promise<void> {
    const { log } = this.#ground.site;
    const { process } = at;
    for (let calls = 0; calls < CALLS && at.process === process; await log.sleep(5 + calls ** 2 / 4)) {
      if (!process?.api) continue;
      calls += 1;
      const check = (shown: string | false | undefined): void =>
        demand(
          !shown || this.#wasOpen(since),
          () => `refusesByDefault: ${at.name} gives a stranger ${shown}`,
        );
      this.#ask(at).catch(ifRefused).then(check).catch(log.fail);
    }
  }

  /** Resolves with what it was shown, if anything. */
  async #ask(at: Machine): Promise<string | false> {
    const client = this.#client;
    const kind = this.#ground.site.dice.weighted({ range: 4, backup: 1, watch: 1 });
    if (kind === "range") {
      const { header } = await client.call(KV.range, { ...KEYS, serializable: true }, { at });
      return header!.revision > 1 && "keys";
    }
    if (kind === "backup") return client.call(MAINTENANCE.snapshot, {}, { at }).then(() => "a backup");
    const { canceled } = await client.call(
      WATCH.watch,
      { createRequest: { ...KEYS, startRevision: 1 } },
      { at },
    );
    return !canceled && "a watch";
  }
}
