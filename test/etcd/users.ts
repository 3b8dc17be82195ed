// Makes the same random changes to the users and roles of etcd and Synod, and sends both the same requests as these
// users. They must allow and refuse the same, with the same answers. docs/etcd-server/differences.md names what is left
// out.
import assert from "node:assert/strict";
import { Random } from "../../src/base/random.js";
import { SEED } from "../support/seeded.js";
import { type Compare, EVERYTHING, withGateways } from "./gateway.js";
import type { Tally } from "./tally.js";

const weighted = (weights: Record<string, number>): string[] =>
  Object.entries(weights).flatMap(([name, weight]) => Array.from({ length: weight }, () => name));

const STEPS = weighted({ request: 12, change: 5, meddling: 1, login: 2 });
const CHANGES = weighted({
  "user/add": 5,
  "user/delete": 1,
  "user/changepw": 1,
  "user/grant": 10,
  "user/revoke": 2,
  "role/add": 5,
  "role/delete": 1,
  "role/grant": 20,
  "role/revoke": 8,
  "user/get": 3,
  "user/list": 1,
  "role/get": 3,
  "role/list": 1,
  enable: 6,
  disable: 1,
  status: 2,
});
const REQUESTS = weighted({
  "kv/range": 8,
  "kv/put": 8,
  "kv/txn": 10,
  "kv/deleterange": 3,
  "kv/compaction": 1,
  watch: 3,
  "lease/grant": 2,
  "lease/revoke": 1,
  "lease/timetolive": 2,
  "lease/keepalive": 1,
  "lease/leases": 1,
  "cluster/member/remove": 1,
});
const USERS = weighted({ ann: 8, bob: 8, root: 2, "": 1 });
const ROLES = weighted({ one: 8, two: 8, three: 8, root: 1, "": 1 });
/** In order. */
const KEYS = ["\0", "a", "a\0", "a/", "a/1", "a0", "b", "c"].map((key) => btoa(key));
const OPEN_END = KEYS[0]!;
const ROUND = 100;
const PASSWORD = "right";
/** After more, Synod would slow the comparison down. */
const WRONG_LOGINS = 5;

interface Fields {
  readonly name?: string;
  readonly options?: { readonly no_password: boolean };
  readonly [other: string]: unknown;
}

/** Creates valid requests. A call ignores the fields that it does not have. */
class Requests {
  readonly #random = new Random(SEED);
  /** etcd may add a permission twice if its role has others that begin with the same key. */
  readonly #ends = new Map<string, string>();

  pick<T>(choices: readonly T[]): T {
    return choices[this.#random.below(choices.length)]!;
  }

  #oneIn(count: number): boolean {
    return this.#random.below(count) === 0;
  }

  #range(): { key: string; range_end: string } {
    const at = this.#random.below(KEYS.length);
    return { key: KEYS[at]!, range_end: this.pick(["", "", OPEN_END, ...KEYS.slice(at + 1, at + 4)]) };
  }

  change(call: string): Fields {
    const user = this.pick(USERS);
    const role = this.pick(ROLES);
    if (!call.startsWith("role/")) {
      const options = { no_password: user !== "root" && this.#oneIn(8) };
      return { name: user, user, role, password: PASSWORD, options };
    }
    const { key, range_end } = this.#range();
    if (!this.#ends.has(role + key)) this.#ends.set(role + key, range_end);
    const range = { key, range_end: this.#ends.get(role + key) };
    const permType = this.pick(["READ", "WRITE", "READWRITE", "READWRITE"]);
    return { name: role, role, perm: { permType, ...range }, ...range };
  }

  request(path: string): Fields {
    if (path === "kv/txn") return this.#txn(2);
    if (path === "watch") return { create_request: this.#range() };
    if (path === "kv/compaction") return { revision: 1 + this.#random.below(20) };
    const id = this.pick([1, 2]);
    if (!path.startsWith("kv/")) return { ID: id, TTL: 10_000, keys: this.#oneIn(2) };
    return {
      ...this.#range(),
      value: this.pick(KEYS),
      prev_kv: this.#oneIn(3),
      lease: this.#oneIn(4) ? id : 0,
    };
  }

  #txn(depth: number): Fields {
    const compare = this.#oneIn(2)
      ? []
      : [{ ...this.#range(), target: "VERSION", result: "GREATER", version: 1 }];
    return {
      compare,
      success: [this.#operation(depth)],
      failure: this.#oneIn(2) ? [] : [this.#operation(depth)],
    };
  }

  #operation(depth: number): Fields {
    if (depth > 0 && this.#oneIn(3)) return { request_txn: this.#txn(depth - 1) };
    return { [`request_${this.pick(["range", "put", "delete_range"])}`]: this.request("kv/put") };
  }
}

class Visitors {
  readonly #compare: Compare;
  readonly #requests = new Requests();
  /** Of each user's last login, at etcd and at Synod. */
  readonly #tokens = new Map<string, readonly string[]>([["forger", ["abc.1", "abc.1"]]]);
  readonly #withPassword = new Set<string>();
  #wrongLogins = 0;
  /** How the requests of users other than root have ended. */
  readonly statuses = new Set<number>();

  constructor(compare: Compare) {
    this.#compare = compare;
  }

  async send(user: string, path: string, body: string): Promise<number> {
    const [answer] = await this.#compare(`/v3/${path}`, body, this.#tokens.get(user)).catch((error: Error) =>
      assert.fail(`as "${user}": ${error.message}`),
    );
    return answer!.status;
  }

  async #logIn(name: string, password: string): Promise<void> {
    if (password !== PASSWORD || !this.#withPassword.has(name)) {
      if (this.#wrongLogins === WRONG_LOGINS) return;
      this.#wrongLogins += 1;
    }
    const answers = await this.#compare("/v3/auth/authenticate", JSON.stringify({ name, password }));
    const tokens: string[] = answers.map(({ text }) => JSON.parse(text).token);
    if (answers[0]!.status === 200) this.#tokens.set(name, tokens);
  }

  async change(call: string, fields: Fields, user = "root"): Promise<void> {
    if ((await this.send(user, `auth/${call}`, JSON.stringify(fields))) !== 200) return;
    if (call === "user/add" && !fields.options?.no_password) this.#withPassword.add(fields.name!);
    if (call === "user/delete") this.#withPassword.delete(fields.name!);
    if (call === "enable" || call === "user/changepw") await this.#logIn("root", PASSWORD);
  }

  async step(): Promise<void> {
    const requests = this.#requests;
    const user = requests.pick([...USERS, "forger"]);
    const kind = requests.pick(STEPS);
    if (kind === "login") return this.#logIn(user, requests.pick([PASSWORD, PASSWORD, PASSWORD, "wrong"]));
    if (kind !== "request") {
      const call = requests.pick(CHANGES);
      const caller = kind === "change" ? "root" : user;
      return this.change(call, requests.change(call), call === "status" ? "" : caller);
    }
    const path = requests.pick(REQUESTS);
    const status = await this.send(user, path, JSON.stringify(requests.request(path)));
    if (user !== "root") this.statuses.add(status);
  }
}

export function compareUsers(count: number): Promise<Tally> {
  return withGateways(`${count} requests of users from seed ${SEED}`, async (compare) => {
    const visitors = new Visitors(compare);
    for (let i = 0; i < count; i += ROUND) {
      // While authentication is off, root may lose what it needs to turn it on again.
      await visitors.change("user/add", { name: "root", password: PASSWORD });
      await visitors.change("user/grant", { user: "root", role: "root" });
      await visitors.change("enable", {});
      for (let step = 0; step < ROUND; step += 1) await visitors.step();
      await visitors.send("root", "kv/range", EVERYTHING);
    }
    for (const status of [200, 401, 403]) assert.ok(visitors.statuses.has(status), `no user got ${status}`);
  });
}
