// Runs random histories on three stores: a simple model that copies the whole state at every revision, a machine that
// runs without interruption, and one that commits, crashes, restarts, compacts and moves to another store by snapshot.
import assert from "node:assert/strict";
import { test } from "node:test";
import { KvMachine } from "../../src/server/kv/machine.js";
import { MemoryMedium, MemoryRecordStore } from "../../src/server/kv/records/memory-record-store.js";
import { encodeAnswer } from "../../src/server/kv/requests/answer-codec.js";
import {
  bytes,
  compact,
  compare,
  del,
  deleteRequest,
  put,
  putRequest,
  range,
  text,
  txn,
} from "../../src/server/kv/requests/requests-for-tests.js";
import type { ClientCommand, KvCommand, KvResult } from "../../src/server/kv/state/commands.js";
import type { KeyValue } from "../../src/transport/proto/gen/kv.js";
import { checkpointing } from "../../test/support/checkpointing.js";
import { fc } from "../../test/support/seeded.js";

/** A checkpoint takes several commits, and the next one follows soon. */
const PACE = checkpointing(4, 2, 0, 1);

/** Long enough for the next commands to be applied in the meantime. */
function aWhile(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

type State = ReadonlyMap<string, KeyValue>;

interface SessionOfModel {
  lastUse: number;
  settled: number;
  readonly answers: Map<number, KvResult>;
}

/** The whole state at every revision. */
class Model {
  readonly states: State[] = [new Map(), new Map()];
  compactRevision = -1;
  /** Leases by id, with the number of their grant. */
  readonly leases = new Map<bigint, number>();
  lastGrant = 0;
  /** Ballot of the leader that keeps the time. */
  begun = 0;
  /** The first answers to the writes of each client's session. */
  readonly sessions = new Map<number, SessionOfModel>();
  sessionUses = 0;
  /** Of all commands so far. */
  readonly results: KvResult[] = [];

  get revision(): number {
    return this.states.length - 1;
  }

  get newest(): State {
    return this.states.at(-1)!;
  }

  /** The keys as of the compaction, and every later change. */
  get liveBytes(): number {
    const first = Math.max(this.compactRevision, 1);
    let sum = 64 * this.leases.size;
    for (let revision = first; revision <= this.revision; revision += 1) {
      const state = this.states[revision]!;
      for (const [key, { modRevision, value }] of state) {
        if (revision === first || modRevision === revision) sum += 32 + key.length + value.length;
      }
      if (revision === first) continue;
      for (const key of this.states[revision - 1]!.keys()) if (!state.has(key)) sum += 32 + key.length;
    }
    return sum;
  }

  change(edit: (state: Map<string, KeyValue>, revision: number) => boolean): void {
    const state = new Map(this.newest);
    if (edit(state, this.revision + 1)) this.states.push(state);
  }

  /** As one change. */
  endLeases(ids: readonly bigint[]): void {
    for (const id of ids) this.leases.delete(id);
    this.change((state) => {
      const keys = [...state].filter(([, kv]) => ids.includes(kv.lease)).map(([key]) => key);
      for (const key of keys) state.delete(key);
      return keys.length > 0;
    });
  }
}

function putInto(
  state: Map<string, KeyValue>,
  revision: number,
  key: string,
  value: string,
  lease = 0n,
): true {
  const old = state.get(key);
  state.set(key, {
    key: bytes(key),
    createRevision: old?.createRevision ?? revision,
    modRevision: revision,
    version: (old?.version ?? 0) + 1,
    value: bytes(value),
    lease,
  });
  return true;
}

function deleteFrom(state: Map<string, KeyValue>, key: string, end: string): boolean {
  const before = state.size;
  for (const other of [...state.keys()]) {
    const isIn = end === "" ? other === key : other >= key && (end === "\0" || other < end);
    if (isIn) state.delete(other);
  }
  return state.size < before;
}

const KEYS = ["a", "b", "b\0", "c", "\xff", "d".repeat(40)];
const keyOf = fc.constantFrom(...KEYS);
const endOf = fc.constantFrom("", "\0", "c", "b\0");
const someValue = fc.constantFrom("", "1", "22", "\xff\0");

interface Step {
  readonly command?: KvCommand;
  readonly model?: (model: Model) => void;
  readonly event?: "commit" | "begin commit" | "crash" | "restart" | "settle" | "snapshot" | "count";
  /** Of a session that was last used `back` uses before its real last use. */
  readonly expiry?: { readonly id: number; readonly back: number };
  readonly look?: { readonly key: string; readonly end: string; readonly back: number };
}

const putStep = fc.tuple(keyOf, someValue).map(
  ([key, value]): Step => ({
    command: put(key, value),
    model: (model) => model.change((state, revision) => putInto(state, revision, key, value)),
  }),
);
const deleteStep = fc.tuple(keyOf, endOf).map(
  ([key, end]): Step => ({
    command: del(key, end),
    model: (model) => model.change((state) => deleteFrom(state, key, end)),
  }),
);
/** If a key has the given version, deletes a range and puts keys outside it; otherwise puts the key. */
const txnStep = fc
  .tuple(keyOf, fc.integer({ min: 0, max: 2 }), someValue)
  .map(([key, version, value]): Step => {
    const success = [
      { requestDeleteRange: deleteRequest("b", "c") },
      { requestPut: putRequest("c", value) },
      { requestPut: putRequest("a", value) },
    ];
    return {
      command: txn([compare(key, { target: 0, version })], success, [{ requestPut: putRequest(key, value) }]),
      model: (model) =>
        model.change((state, revision) => {
          if ((state.get(key)?.version ?? 0) !== version) return putInto(state, revision, key, value);
          deleteFrom(state, "b", "c");
          putInto(state, revision, "c", value);
          return putInto(state, revision, "a", value);
        }),
    };
  });
const leaseOf = fc.constantFrom(1n, 2n, -3n);
const leasedPutStep = fc.tuple(keyOf, someValue, leaseOf).map(
  ([key, value, lease]): Step => ({
    command: put(key, value, { lease }),
    model: (model) => {
      if (model.leases.has(lease))
        model.change((state, revision) => putInto(state, revision, key, value, lease));
    },
  }),
);
const grantStep = leaseOf.map(
  (id): Step => ({
    command: { kind: "leaseGrant", request: { ID: id, TTL: 60 } },
    model: (model) => {
      if (model.leases.has(id)) return;
      model.lastGrant += 1;
      model.leases.set(id, model.lastGrant);
    },
  }),
);
const revokeStep = leaseOf.map(
  (id): Step => ({
    command: { kind: "leaseRevoke", request: { ID: id } },
    model: (model) => model.endLeases([id]),
  }),
);
const ballotOf = fc.integer({ min: 1, max: 3 });
const timesStep = ballotOf.map(
  (ballot): Step => ({
    command: { kind: "leaseTimes", ballot },
    model: (model) => {
      model.begun = Math.max(model.begun, ballot);
    },
  }),
);
/** What some leader has seen to expire: perhaps not the last one, and perhaps a lease that was granted again since. */
const expiryStep = fc
  .tuple(
    ballotOf,
    fc.array(fc.tuple(leaseOf, fc.integer({ min: 1, max: 8 })), { maxLength: 6 }),
    fc.boolean(),
  )
  .map(
    ([ballot, leases, inOneRevision]): Step => ({
      command: {
        kind: "leaseExpiry",
        ballot,
        leases: leases.map(([id, grant]) => ({ id, grant })),
        inOneRevision,
      },
      model: (model) => {
        if (ballot !== model.begun) return;
        const ids = leases.filter(([id, grant]) => model.leases.get(id) === grant).map(([id]) => id);
        if (inOneRevision) model.endLeases(ids);
        else for (const id of ids) model.endLeases([id]);
      },
    }),
  );
const sessionOf = fc.constantFrom(1, 2, 3);
const openStep = sessionOf.map(
  (wanted): Step => ({
    command: { kind: "sessionOpen", id: wanted },
    model: (model) => {
      let id = wanted;
      while (model.sessions.has(id)) id += 1;
      model.sessionUses += 1;
      model.sessions.set(id, { lastUse: model.sessionUses, settled: 0, answers: new Map() });
      assert.deepEqual(model.results.at(-1), { kind: "sessionOpen", revision: model.revision, id });
    },
  }),
);
/** Often a repeat, sometimes of a write that has been confirmed. */
const sessionWriteStep = fc
  .tuple(
    sessionOf,
    fc.integer({ min: 1, max: 6 }),
    fc.integer({ min: 0, max: 5 }),
    fc.oneof(putStep, deleteStep, txnStep, leasedPutStep, grantStep),
  )
  .map(([id, number, settled, inner]): Step => {
    const command = inner.command as ClientCommand;
    return {
      command: { kind: "sessionWrite", write: { session: id, number, settled }, command },
      model: (model) => {
        const result = model.results.at(-1)!;
        const session = model.sessions.get(id);
        const refusal = result.kind === "refused" ? result.refusal : null;
        if (session === undefined) return assert.equal(refusal, "sessionClosed");
        model.sessionUses += 1;
        session.lastUse = model.sessionUses;
        session.settled = Math.max(session.settled, settled);
        if (number <= session.settled) return assert.equal(refusal, "writeNumber");
        const first = session.answers.get(number);
        if (first !== undefined) return assert.deepEqual(encodeAnswer(result), encodeAnswer(first));
        session.answers.set(number, result);
        inner.model!(model);
      },
    };
  });
/** What some leader has seen: perhaps the session was used since. */
const sessionExpiryStep = fc.tuple(sessionOf, fc.integer({ min: 0, max: 2 })).map(
  ([id, back]): Step => ({
    expiry: { id, back },
    model: (model) => {
      const session = model.sessions.get(id);
      const isUnused = session !== undefined && back === 0;
      if (isUnused) model.sessions.delete(id);
      const { revision } = model;
      assert.deepEqual(model.results.at(-1), { kind: "sessionExpiry", revision, closed: isUnused ? 1 : 0 });
    },
  }),
);
const compactStep = fc.integer({ min: -1, max: 6 }).map(
  (back): Step => ({
    model: (model) => {
      const target = model.revision - back;
      if (target > model.compactRevision && target <= model.revision) model.compactRevision = target;
    },
    look: { key: "compact", end: "", back },
  }),
);
const eventStep = fc
  .constantFrom(
    "commit",
    "commit",
    "begin commit",
    "begin commit",
    "crash",
    "restart",
    "settle",
    "snapshot",
    "count",
  )
  .map((event): Step => ({ event }) as Step);
const lookStep = fc
  .tuple(keyOf, endOf, fc.integer({ min: 0, max: 20 }))
  .map(([key, end, back]): Step => ({ look: { key, end, back } }));
/** Too large to be reached, or none. */
const quotaStep = fc.constantFrom(1e9, 1e9, 0).map(
  (value): Step => ({
    command: { kind: "limits", change: { kind: "override", name: "quota-backend-bytes", value } },
  }),
);
const stepOf = fc.oneof(
  { arbitrary: putStep, weight: 8 },
  { arbitrary: deleteStep, weight: 3 },
  { arbitrary: txnStep, weight: 3 },
  { arbitrary: leasedPutStep, weight: 5 },
  { arbitrary: grantStep, weight: 4 },
  { arbitrary: revokeStep, weight: 1 },
  { arbitrary: timesStep, weight: 1 },
  { arbitrary: expiryStep, weight: 2 },
  { arbitrary: openStep, weight: 2 },
  { arbitrary: sessionWriteStep, weight: 10 },
  { arbitrary: sessionExpiryStep, weight: 1 },
  { arbitrary: compactStep, weight: 2 },
  { arbitrary: quotaStep, weight: 1 },
  { arbitrary: eventStep, weight: 7 },
  { arbitrary: lookStep, weight: 4 },
);

class Trial {
  readonly model = new Model();
  readonly log: KvCommand[] = [];
  readonly results = this.model.results;
  #medium = new MemoryMedium();
  #store = new MemoryRecordStore(this.#medium);
  #steady!: KvMachine;
  #tossed!: KvMachine;
  #inFlight: Promise<void> = Promise.resolve();
  /** Arrives in the log when the next count is taken. */
  #lateCount: KvCommand | null = null;

  async run(steps: readonly Step[]): Promise<void> {
    this.#steady = await KvMachine.open(new MemoryRecordStore());
    await this.#open();
    for (const step of steps) await this.#step(step);
    await this.#event("restart");
    await this.#check();
  }

  async #open(): Promise<void> {
    this.#store = new MemoryRecordStore(this.#medium, aWhile);
    this.#tossed = await KvMachine.open(this.#store, { ...PACE, commandBudget: 1 });
    for (let slot = this.#tossed.held().slot; slot < this.log.length; slot += 1) {
      assert.deepEqual(this.#apply(this.#tossed, this.log[slot]!), this.results[slot]);
    }
  }

  #apply(machine: KvMachine, command: KvCommand): KvResult {
    const steps = machine.applyInSteps(machine.decode(machine.encode(command)), 1);
    for (let step = steps.next(); ; step = steps.next()) if (step.done === true) return step.value;
  }

  #execute(command: KvCommand): void {
    const result = this.#apply(this.#steady, command);
    this.log.push(command);
    this.results.push(result);
    assert.deepEqual(this.#apply(this.#tossed, command), result);
  }

  async #step({ command, model, event, look, expiry }: Step): Promise<void> {
    if (event !== undefined) return this.#event(event);
    if (look?.key === "compact") this.#execute(compact(this.model.revision - look.back));
    if (command !== undefined) this.#execute(command);
    if (expiry !== undefined) {
      const lastUse = (this.model.sessions.get(expiry.id)?.lastUse ?? 0) - expiry.back;
      this.#execute({ kind: "sessionExpiry", sessions: [{ id: expiry.id, lastUse: Math.max(0, lastUse) }] });
    }
    model?.(this.model);
    if (command === undefined && model === undefined) await this.#look(look!);
    const { revision } = await this.#tossed.query({ kind: "status" });
    assert.equal(revision, this.model.revision);
    const { quota, isCountDue, liveBytes } = this.#tossed.limits;
    if (quota > 0 && !isCountDue) assert.equal(liveBytes, this.model.liveBytes);
  }

  async #event(event: NonNullable<Step["event"]>): Promise<void> {
    await this.#inFlight;
    switch (event) {
      case "commit":
        await this.#tossed.commit(this.log.length, bytes("meta"));
        return;
      case "begin commit":
        this.#inFlight = this.#tossed.commit(this.log.length, bytes("meta"));
        return;
      case "crash":
        // The commit in progress and everything after the last commit are lost.
        void this.#tossed.commit(this.log.length, bytes("lost"));
        this.#store.crash();
        return this.#open();
      case "restart":
        await this.#tossed.commit(this.log.length, bytes("meta"));
        await this.#tossed.close();
        return this.#open();
      case "count": {
        if (this.#lateCount !== null) this.#execute(this.#lateCount);
        if (this.#tossed.limits.quota === 0) return;
        const answer = await this.#tossed.query({ kind: "liveBytes" });
        assert.ok(answer.kind === "liveBytes");
        assert.equal(answer.count.bytes + 64 * this.model.leases.size, this.model.liveBytes);
        this.#lateCount = { kind: "limits", change: { kind: "count", count: answer.count } };
        return;
      }
      case "settle":
        await this.#tossed.settled();
        return this.#compareHashes();
      case "snapshot": {
        const slot = this.log.length;
        this.#medium = new MemoryMedium();
        const next = await KvMachine.open(new MemoryRecordStore(this.#medium), PACE);
        // Of protocol version 4 or 5.
        await next.restore(this.#tossed.snapshot(4 + (slot % 2)));
        await next.commit(slot, bytes("meta"));
        await next.close();
        return this.#open();
      }
    }
  }

  async #look({ key, end, back }: NonNullable<Step["look"]>): Promise<void> {
    const revision = Math.max(1, this.model.revision - back);
    const query = { kind: "range", request: range(key, { rangeEnd: end, revision }) } as const;
    const found = await this.#tossed.query(query);
    assert.deepEqual(found, await this.#steady.query(query));
    if (revision < this.model.compactRevision) {
      assert.deepEqual(found, { kind: "refused", revision: this.model.revision, refusal: "compacted" });
      return;
    }
    const isIn = (other: string): boolean =>
      end === "" ? other === key : other >= key && (end === "\0" || other < end);
    const kvs = [...this.model.states[revision]!.values()]
      .filter((kv) => isIn(text(kv.key)))
      .sort((a, b) => (text(a.key) < text(b.key) ? -1 : 1));
    assert.equal(found.kind, "range");
    assert.deepEqual(found.kind === "range" && found.response.kvs, kvs);
  }

  async #compareHashes(): Promise<void> {
    assert.deepEqual(await this.#tossed.query({ kind: "hash" }), await this.#steady.query({ kind: "hash" }));
    assert.equal(this.#tossed.digest(), this.#steady.digest());
    const { revision, newest, leases, sessions } = this.model;
    const inUse = [...sessions].map(([id, { lastUse }]) => ({ id, lastUse }));
    inUse.sort((a, b) => a.lastUse - b.lastUse);
    const asked = await this.#tossed.query({ kind: "sessions" });
    assert.deepEqual(asked, { kind: "sessions", revision, sessions: inUse });
    const ids = [...leases.keys()];
    assert.deepEqual(await this.#tossed.query({ kind: "leases" }), { kind: "leases", revision, ids });
    for (const id of ids) {
      const keys = [...newest].filter(([, kv]) => kv.lease === id).map(([key]) => key);
      const lease = { ttl: 60, keys: keys.sort().map(bytes) };
      const found = await this.#tossed.query({ kind: "lease", id, keys: true });
      assert.deepEqual(found, { kind: "lease", revision, lease });
    }
  }

  async #check(): Promise<void> {
    await this.#event("settle");
    for (let back = 0; back < 20; back += 1) await this.#look({ key: "\0", end: "\0", back });
  }
}

test("a machine that crashes, restarts, compacts and moves answers like a model and an undisturbed one", async () => {
  const property = fc.property(fc.array(stepOf, { minLength: 1, maxLength: 150, size: "max" }), (steps) =>
    new Trial().run(steps),
  );
  await fc.assert(property, { numRuns: 80, seed: 20261123 });
});
