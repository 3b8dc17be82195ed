// Rights change while faults happen. A write is judged by the rights at its place in the log, and a read by rights that
// held while it was open. It has a world of its own, because the clients of a seed's run are no users.
import { bytesOfLatin1, latin1OfBytes } from "../../../src/base/latin1.js";
import { Random } from "../../../src/base/random.js";
import { accountCommand } from "../../../src/server/kv/requests/account-orders.js";
import type { Caller } from "../../../src/server/kv/state/accounts.js";
import type { AccountOrder, KvCommand, KvResult } from "../../../src/server/kv/state/commands.js";
import { Permission_Type } from "../../../src/transport/proto/gen/permission.js";
import { MEMBER_CHANGES } from "../faults/member-changes.js";
import { ROT_FAULTS } from "../faults/rot-faults.js";
import { InvariantBroken } from "../observer/ghost.js";
import { NaiveRights } from "../observer/naive-rights.js";
import { form } from "../world/forming.js";
import type { KvReplica } from "../world/host.js";
import { commandOf, queryOf } from "../world/kv-calls.js";
import { World, type WorldOptions } from "../world/world.js";
import { Disturbance } from "./disturbance.js";
import { drawSchedule } from "./draw-schedule.js";

const LENGTH_MS = 30_000;
/** Mean time between two requests. */
const PACE_MS = 25;
const USERS = ["ann", "bob"];
const ROLES = ["one", "two"];
const KEYS = ["a", "b"];
const SECRET = new Uint8Array(32).fill(1);
/** These need an operator, or commands that no user has asked for. */
const LEFT_OUT = [...MEMBER_CHANGES, ...ROT_FAULTS].map(({ name }) => name);

type Action = AccountOrder["action"];

const ACTIONS = Object.entries({
  ...{ userAdd: 4, userDelete: 1, roleAdd: 4, roleDelete: 1, enable: 6, disable: 1 },
  ...{ userGrantRole: 8, userRevokeRole: 4, roleGrantPermission: 10, roleRevokePermission: 4 },
} satisfies Partial<Record<Action, number>>).flatMap(([action, weight]) =>
  Array<Action>(weight).fill(action as Action),
);

const callerOf = (name: string): Caller => ({ by: "certificate", name, revision: 0 });

class Tenants {
  readonly #world: World;
  readonly #random: Random;
  readonly #rights = new NaiveRights();
  /** The number of each executed change in `verdicts`, by its mark. */
  readonly #places = new Map<string, number>();
  /** The number of the latest change whose caller has been answered. */
  #confirmed = 0;
  #requests = 0;

  constructor(world: World) {
    this.#world = world;
    this.#random = new Random(world.options.seed + 2 ** 42);
    world.executions.onExecuted = (command, result) => this.#executed(command, result);
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[this.#random.below(choices.length)]!;
  }

  /** Sends requests from now on, without waiting for their answers. */
  start(): void {
    const { queue, hosts } = this.#world;
    queue.after(2 * PACE_MS * this.#random.next(), () => {
      const { replica, isServer } = this.#pick([...hosts.values()]);
      if (isServer) this.#ask(replica!).catch((error: Error & { code?: string }) => this.#failed(error));
      this.start();
    });
  }

  /** Under faults, any request may fail with one of the replica's errors. */
  #failed(error: Error & { code?: string }): void {
    if (error.code === undefined) this.#world.violate(error);
  }

  async #ask(replica: KvReplica): Promise<void> {
    this.#requests += 1;
    const [user, key, mark] = [this.#pick(USERS), this.#pick(KEYS), String(this.#requests)];
    const kind = this.#pick(["change", "put", "get"]);
    if (kind === "get") return this.#read(replica, user, key);
    if (kind === "put") {
      await replica.propose({ ...commandOf({ kind, key, value: mark })!, caller: callerOf(user) });
      return;
    }
    const permType = this.#pick(Object.values(Permission_Type));
    const permission = { permType, key: bytesOfLatin1(key), rangeEnd: new Uint8Array(0) };
    const order = { action: this.#pick(ACTIONS), user, role: this.#pick(ROLES), permission, secret: SECRET };
    await replica.propose(accountCommand({ ...order, hash: mark }, callerOf("root")));
    this.#confirmed = Math.max(this.#confirmed, this.#places.get(mark) ?? 0);
  }

  async #read(replica: KvReplica, user: string, key: string): Promise<void> {
    const from = this.#confirmed;
    const answer = await replica.read({ ...queryOf({ kind: "get", key }), caller: callerOf(user) });
    const possible = this.#rights.verdicts.slice(from).map((verdict) => verdict(user, "read", key));
    this.#check(`a read of ${key} by ${user}`, answer.kind !== "refused", possible);
  }

  #executed(command: KvCommand, result: KvResult): void {
    const { verdicts } = this.#rights;
    if (command.kind === "accounts" && result.kind !== "refused") {
      this.#places.set(command.order.hash, verdicts.length);
      this.#rights.add(command.order);
    } else if (command.kind === "put") {
      const [user, key] = [command.caller!.name, latin1OfBytes(command.request.key)];
      this.#check(`a write of ${key} by ${user}`, result.kind !== "refused", [
        verdicts.at(-1)!(user, "write", key),
      ]);
    }
  }

  #check(what: string, isAllowed: boolean, possible: readonly boolean[]): void {
    const told = `${what} is ${isAllowed ? "allowed" : "denied"}`;
    if (possible.includes(isAllowed)) this.#world.reach(told);
    else
      this.#world.violate(new InvariantBroken(`followsRights: ${told} after ${this.#places.size} changes`));
  }
}

async function addRoot(world: World): Promise<void> {
  const { replica } = [...world.hosts.values()].find(({ isServer }) => isServer)!;
  for (const action of ["userAdd", "userGrantRole"] as const) {
    let isDone = false;
    void replica!.propose(accountCommand({ action, user: "root", role: "root" })).then(() => {
      isDone = true;
    });
    await world.run(world.queue.now + LENGTH_MS, () => isDone);
  }
}

export async function changeRights(options: Pick<WorldOptions, "seed" | "drain">): Promise<World> {
  const drawn = drawSchedule(options.seed, LENGTH_MS, 0);
  const { replicas, witness, end } = drawn;
  const world = new World({ ...options, replicas, witness: witness || undefined });
  if (!(await form(world))) throw new Error("the cluster does not form");
  await addRoot(world);
  const faults = drawn.faults.filter(({ at, fault }) => at > world.queue.now && !LEFT_OUT.includes(fault));
  new Disturbance(world, { ...drawn, faults }, []).start();
  new Tenants(world).start();
  await world.run(end);
  world.checkAll();
  return world;
}
