// What an operator does through the API, apart from changing the members: users and rights, limits, compactions and
// leadership.

import { Permission_Type } from "../../../src/transport/proto/gen/permission.js";
import { AUTH, type Client, ifRefused, isRefusal, KV, LEADER, LIMITS, MAINTENANCE } from "./client.js";
import { allOf, type Ground, PREFIXES } from "./ground.js";

export const USERS = ["ann", "bob"];
const ROLES = ["one", "two"];

const CHANGES = {
  userAdd: 4,
  userDelete: 1,
  userChangePassword: 1,
  roleAdd: 4,
  roleDelete: 1,
  authEnable: 6,
  authDisable: 1,
  userGrantRole: 8,
  userRevokeRole: 4,
  roleGrantPermission: 10,
  roleRevokePermission: 4,
};

export class Admin {
  readonly #ground: Ground;
  readonly #root: Client;
  /** The calls that are left until authentication is on, with a right for each user. */
  readonly #setup: (() => Promise<unknown>)[];
  #isSettingUp = false;

  constructor(ground: Ground, root: Client) {
    this.#ground = ground;
    this.#root = root;
    const withRole = (user: string, role: string) => [
      () => root.call(AUTH.userAdd, { name: user, password: user }),
      () => root.call(AUTH.roleAdd, { name: role }),
      () => root.call(AUTH.userGrantRole, { user, role }),
    ];
    const perm = (i: number) => ({ ...allOf(PREFIXES[i]!), permType: Permission_Type.READWRITE });
    this.#setup = [
      ...withRole("root", "root"),
      ...USERS.flatMap((user, i) => [
        ...withRole(user, ROLES[i]!),
        () => root.call(AUTH.roleGrantPermission, { name: ROLES[i]!, perm: perm(i) }),
      ]),
      () => root.call(AUTH.authEnable, {}),
    ];
  }

  async changeRights(): Promise<void> {
    if (this.#setup.length > 0) return this.#setUp();
    const { site, truth } = this.#ground;
    const { dice } = site;
    const root = this.#root;
    const user = dice.pick(USERS);
    const role = dice.pick(ROLES);
    const range = allOf(dice.pick(PREFIXES));
    const perm = {
      ...range,
      permType: dice.pick([...Object.values(Permission_Type), Permission_Type.READWRITE]),
    };
    const calls: Record<keyof typeof CHANGES, () => Promise<unknown>> = {
      userAdd: () => root.call(AUTH.userAdd, { name: user, password: user }),
      userDelete: () => root.call(AUTH.userDelete, { name: user }),
      userChangePassword: () => root.call(AUTH.userChangePassword, { name: user, password: user }),
      roleAdd: () => root.call(AUTH.roleAdd, { name: role }),
      roleDelete: () => root.call(AUTH.roleDelete, { role }),
      authEnable: () => root.call(AUTH.authEnable, {}),
      authDisable: () => root.call(AUTH.authDisable, {}),
      userGrantRole: () => root.call(AUTH.userGrantRole, { user, role }),
      userRevokeRole: () => root.call(AUTH.userRevokeRole, { name: user, role }),
      roleGrantPermission: () => root.call(AUTH.roleGrantPermission, { name: role, perm }),
      roleRevokePermission: () => root.call(AUTH.roleRevokePermission, { role, ...range }),
    };
    // This change comes after all that are executed now.
    const rights = truth.rights.verdicts.length;
    await calls[dice.weighted(CHANGES)]();
    truth.confirm({ rights });
  }

  async #setUp(): Promise<void> {
    if (this.#isSettingUp) return;
    this.#isSettingUp = true;
    try {
      for (; this.#setup.length > 0; this.#setup.shift()) {
        await this.#setup[0]!().catch((error: Error) => {
          if (!isRefusal(error, "userExists") && !isRefusal(error, "roleExists")) throw error;
        });
      }
    } finally {
      this.#isSettingUp = false;
    }
  }

  async compact(revision: number): Promise<void> {
    const { site, truth } = this.#ground;
    truth.askedCompactions.add(revision);
    await this.#root.call(KV.compact, { revision, physical: site.dice.chance(0.5) }, { timeoutMs: 5000 });
  }

  /** One of the rarer things. */
  async maintain(): Promise<void> {
    const { site, truth } = this.#ground;
    const { dice, settings } = site;
    const root = this.#root;
    const { members } = await root.call(LEADER.get, {});
    const { ID } = dice.pick(members);
    const calls: (() => Promise<unknown>)[] = [
      () => this.compact(Math.max(1, truth.floor().revision - dice.below(20))),
      () => root.call(MAINTENANCE.defragment, {}),
      () => root.call(MAINTENANCE.alarm, {}),
      () => root.call(MAINTENANCE.status, {}),
      // After this, priorities would be ignored for a minute.
      () =>
        settings.hasPriorities
          ? root.call(LEADER.changePriority, { ID, priority: dice.below(4) })
          : root.call(MAINTENANCE.moveLeader, { targetID: ID }),
    ];
    if (settings.leaderLeaseMs > 0)
      calls.push(() => root.call(LEADER.changeLease, { ms: dice.pick([0, 300, 1000]) }));
    const value = dice.chance(0.5) ? undefined : BigInt(settings.quotaBytes + dice.below(5000));
    if (settings.quotaBytes > 0)
      calls.push(() => root.call(LIMITS.change, { name: "quota-backend-bytes", value }));
    await dice.pick(calls)().catch(ifRefused);
  }
}
