// Every method with every kind of caller, and generated roles and requests against an oracle that looks at each key.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Random } from "../../../src/base/random.js";
import { METHOD_PATHS } from "../../../src/server/etcd/calls/rules.js";
import {
  bytes,
  compare,
  putRequest,
  range,
  text,
} from "../../../src/server/kv/requests/requests-for-tests.js";
import type { Permission } from "../../../src/transport/proto/gen/permission.js";
import type { RequestOp, TxnRequest } from "../../../src/transport/proto/gen/rpc.js";
import { SEED } from "../../support/seeded.js";
import {
  addUser,
  BAD_TOKEN,
  DENIED,
  NO_USER,
  outcomeOf,
  permission,
  secured,
  type TestUser,
} from "../../support/users.js";

const FOR_ANYONE = /Health\/|Watch\/Watch|Authenticate|AuthStatus|Progress/;
const FOR_USERS =
  /\/(Range|RangeStream|Txn|Put|DeleteRange|Lease\w+|MemberList|Status|Alarm|Open|Get)$|v3lock|v3election/;
/** Their first field is a key or a name. */
const WITH_KEY = /\/(Range|RangeStream|Put|DeleteRange|Lock|Unlock|Campaign|Leader|Observe|UserAdd)$/;

test("every method is for anyone, for users or for root", async (t) => {
  const { stranger, app, root } = await secured(t);
  const denialOf = async ({ client, metadata }: TestUser, path: string): Promise<string> => {
    const call = client.open(path, { metadata });
    const key = path.includes("v3lock") ? "app/l" : "app/e";
    // The second field of Campaign is its lease, and the same one must not wait for itself.
    void call.send(
      bytes(WITH_KEY.test(path) ? `\n\x05${key}${/Lock$|Campaign/.test(path) ? "\x10\x07" : ""}` : ""),
    );
    call.finish();
    const outcome = await outcomeOf(call.next());
    call.cancel();
    return [DENIED, NO_USER, BAD_TOKEN].includes(outcome) ? outcome : "admitted";
  };
  await root.call("leaseGrant", { ID: 7n, TTL: 600 });
  // A watch has no answer to an empty request.
  const paths = METHOD_PATHS.filter((path) => !/Watch\/Watch|AuthDisable/.test(path));
  for (const path of [...paths, "/etcdserverpb.Auth/AuthDisable"]) {
    const outcomes: string[] = [];
    for (const user of [stranger, stranger.with({ token: "a.1" }), app, root]) {
      outcomes.push(await denialOf(user, path));
    }
    const expected = FOR_ANYONE.test(path)
      ? ["admitted", "admitted", "admitted"]
      : [NO_USER, BAD_TOKEN, FOR_USERS.test(path) ? "admitted" : DENIED];
    assert.deepEqual([path, ...outcomes], [path, ...expected, "admitted"]);
  }
});

/** Ranges start and end at these. */
const POINTS = ["\0", "a", "a\0", "a/", "a/1", "a0", "b", "b/", "b0", "\xff"];
/** Every range between two points has one of these that no other has. */
const KEYS = [...new Set(POINTS.flatMap((point) => [point, `${point}\0`]))];
const LEASES = [1n, 2n, 3n];

type Span = { readonly key: Uint8Array; readonly rangeEnd: Uint8Array };

function isIn(key: string, span: Span): boolean {
  const start = text(span.key);
  const end = text(span.rangeEnd);
  return end === "" ? key === start : key >= start && (end === "\0" || key < end);
}

class Oracle {
  permissions: Permission[] = [];
  leased = new Map<bigint, string[]>();

  may(right: "read" | "write", key: string): boolean {
    const without = right === "read" ? 1 : 0;
    return this.permissions.some((each) => each.permType !== without && isIn(key, each));
  }

  /** An empty range counts as its start. */
  mayAll(right: "read" | "write", span: Span): boolean {
    return [text(span.key), ...KEYS.filter((key) => isIn(key, span))].every((key) => this.may(right, key));
  }

  mayLease(right: "read" | "write", id: bigint): boolean {
    return (this.leased.get(id) ?? []).every((key) => this.may(right, key));
  }

  mayDo({ requestRange, requestPut, requestDeleteRange, requestTxn }: RequestOp): boolean {
    if (requestRange) return this.mayAll("read", requestRange);
    if (requestTxn) {
      const { compare: compares, success, failure } = requestTxn;
      return (
        compares.every((one) => this.mayAll("read", one)) &&
        [...success, ...failure].every((op) => this.mayDo(op))
      );
    }
    const change = requestDeleteRange ?? { ...requestPut!, rangeEnd: bytes("") };
    if (requestPut && !this.mayLease("write", requestPut.lease)) return false;
    return this.mayAll("write", change) && (!change.prevKv || this.mayAll("read", change));
  }
}

class Draw {
  readonly #random = new Random(SEED);

  of<T>(all: readonly T[]): T {
    return all[this.#random.below(all.length)]!;
  }

  some<T>(most: number, make: () => T): T[] {
    return Array.from({ length: this.#random.below(most + 1) }, make);
  }

  span(): Span {
    return { key: bytes(this.of(POINTS)), rangeEnd: bytes(this.of(["", this.of(POINTS), this.of(POINTS)])) };
  }

  permission(): Permission {
    const key = this.of(POINTS);
    const end = this.of(["", "\0", ...POINTS.filter((point) => point > key)]);
    return permission(this.of(["READ", "WRITE", "READWRITE", "READWRITE"] as const), key, end);
  }

  operation(depth: number): RequestOp {
    const prevKv = this.of([true, false]);
    const kind = this.of(depth === 0 ? [0, 1, 2] : [0, 1, 2, 3, 3]);
    if (kind === 0) return { requestRange: { ...range(""), ...this.span(), serializable: prevKv } };
    if (kind === 1)
      return { requestPut: putRequest(this.of(KEYS), "v", { prevKv, lease: this.of([0n, ...LEASES]) }) };
    return kind === 2
      ? { requestDeleteRange: { ...this.span(), prevKv } }
      : { requestTxn: this.txn(depth - 1) };
  }

  /** One operation in a branch, because two might change the same key. */
  txn(depth: number): TxnRequest {
    const branch = () => this.some(1, () => this.operation(depth));
    return {
      compare: this.some(1, () => ({ ...compare("", {}), ...this.span() })),
      success: branch(),
      failure: branch(),
    };
  }
}

/** Makes a call. Returns whether the oracle allows it, and its response. */
function attempt(user: TestUser, oracle: Oracle, draw: Draw): [boolean, Promise<unknown>] {
  const span = draw.span();
  const ID = draw.of(LEASES);
  const op = draw.operation(3);
  const name = draw.of(["a", "b"]);
  const mayQueue = oracle.mayAll("read", permission("READ", `${name}/`, `${name}0`));
  const attempts: (() => [boolean, Promise<unknown>])[] = [
    () => [oracle.mayAll("read", span), user.call("rangeStream", span)],
    () => [oracle.mayAll("read", span), watchOnce(user, span)],
    () => [oracle.mayLease("write", ID), user.call("leaseRevoke", { ID })],
    () => [oracle.mayLease("write", ID), user.call("leaseKeepAlive", { ID })],
    () => [oracle.mayLease("read", ID), user.call("leaseTimeToLive", { ID, keys: true })],
    () => [LEASES.every((id) => oracle.mayLease("read", id)), user.call("leaseLeases")],
    () => [mayQueue, user.call("leader", { name: bytes(name) })],
    () => [oracle.may("write", text(span.key)), user.call("unlock", span)],
  ];
  const plain = (): [boolean, Promise<unknown>] => {
    if (op.requestRange) return [oracle.mayDo(op), user.call("range", op.requestRange)];
    if (op.requestPut) return [oracle.mayDo(op), user.call("put", op.requestPut)];
    if (op.requestTxn) return [oracle.mayDo(op), user.call("txn", op.requestTxn)];
    return [oracle.mayDo(op), user.call("deleteRange", op.requestDeleteRange)];
  };
  return draw.of([plain, plain, draw.of(attempts)])();
}

/** The whole history of the range, up to a report of progress. */
async function watchOnce(user: TestUser, span: Span): Promise<unknown> {
  const watch = user.open("watch", { createRequest: { ...span, startRevision: 1, prevKv: true } });
  const responses = [await watch.next()];
  if (!responses[0]!.canceled) watch.send({ progressRequest: {} });
  while (responses.at(-1)!.watchId !== -1n) responses.push(await watch.next());
  watch.cancel();
  if (responses[0]!.cancelReason.endsWith(DENIED)) throw new Error(DENIED);
  return responses;
}

function keysIn(value: unknown, field = ""): string[] {
  if (value instanceof Uint8Array) return field === "value" ? [] : [text(value)];
  if (typeof value !== "object" || value === null) return [];
  return Object.entries(value).flatMap(([name, inner]) => keysIn(inner, name));
}

test("users may do exactly what their roles allow, and see no key that they may not read", async (t) => {
  const { root, stranger } = await secured(t);
  const draw = new Draw();
  const oracle = new Oracle();
  const seen = { allowed: 0, denied: 0, keys: 0 };
  for (let round = 0; round < 30; round += 1) {
    const name = `user${round}`;
    await addUser(root, name);
    // A role each, because a second permission for the same range would replace the first.
    oracle.permissions = [draw.permission(), ...draw.some(3, () => draw.permission())];
    for (const [at, perm] of oracle.permissions.entries()) {
      await root.call("roleAdd", { name: `${name}.${at}` });
      await root.call("roleGrantPermission", { name: `${name}.${at}`, perm });
      await root.call("userGrantRole", { user: name, role: `${name}.${at}` });
    }
    const user = await stranger.logIn(name);
    await Promise.all(LEASES.map((ID) => root.outcome("leaseGrant", { ID, TTL: 600 })));
    const puts = KEYS.map((key) => putRequest(key, "v", { lease: draw.of([0n, draw.of([0n, ...LEASES])]) }));
    await root.call("txn", { success: puts.map((requestPut) => ({ requestPut })) });
    for (let calls = 0; calls < 40; calls += 1) {
      const before = await root.call("range", range("\0", { rangeEnd: "\0" }));
      const keysOf = (id: bigint) =>
        before.kvs.filter(({ lease }) => lease === id).map(({ key }) => text(key));
      oracle.leased = new Map(LEASES.map((id) => [id, keysOf(id)]));
      const [isAllowed, call] = attempt(user, oracle, draw);
      const answer = await call.catch((error: Error) => error.message);
      const where = `round ${round}, call ${calls}`;
      assert.equal(answer !== DENIED, isAllowed, where);
      if (typeof answer === "string")
        assert.match(answer, /permission denied$|lease not found$|no leader$/, where);
      for (const key of keysIn(answer)) assert.ok(oracle.may("read", key), `${where} shows ${key}`);
      if (!isAllowed)
        assert.equal((await root.call("status")).header!.revision, before.header!.revision, where);
      seen[isAllowed ? "allowed" : "denied"] += 1;
      seen.keys += keysIn(answer).length;
    }
  }
  assert.ok(
    Object.values(seen).every((count) => count > 100),
    JSON.stringify(seen),
  );
});
