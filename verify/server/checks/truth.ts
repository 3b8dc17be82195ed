// What the cluster has done, worked out from the commands in its log: every key at every revision, and who had which
// rights. Each command is judged here when the first member executes it, and clients compare their answers with this.

import { latin1OfBytes } from "../../../src/base/latin1.js";
import type { KvMachine } from "../../../src/server/kv/machine.js";
import { encodeAnswer } from "../../../src/server/kv/requests/answer-codec.js";
import type { Caller } from "../../../src/server/kv/state/accounts.js";
import { CHANGE_BYTES, LEASE_BYTES, NOT_COUNTED } from "../../../src/server/kv/state/cluster-limits.js";
import type { KvCommand, KvResult } from "../../../src/server/kv/state/commands.js";
import { type KeyChange, KeyHistory } from "../../sim/observer/key-history.js";
import { DRIFT } from "../../world/process.js";
import type { RunLog } from "../../world/run-log.js";
import type { Settings } from "../../world/settings.js";
import { NaiveRights, prefixOf } from "./naive-rights.js";

/** What clients had been told when a call began. Its answer must not go back behind that. */
export interface Floor {
  readonly revision: number;
  /** An index of `NaiveRights.verdicts`. */
  readonly rights: number;
}

export class Truth {
  readonly history = new KeyHistory();
  readonly rights = new NaiveRights();
  /** Until when the holder of each lease may rely on it. */
  readonly leasesHeld = new Map<bigint, number>();
  /** The revisions at which an operator has asked to compact. */
  readonly askedCompactions = new Set<number>();
  readonly #log: RunLog;
  readonly #settings: Settings;
  /** The result of each command, by its slot and its position there. */
  readonly #results = new Map<string, string>();
  readonly #changesOf = new Map<string, KeyChange[]>();
  /** When each revision was created, and the rights at that time. */
  readonly #revisions = [0, 1].map(() => ({ at: 0, rights: 0 }));
  /** Every value is written by one request. False: its client was told that it has no effect. */
  readonly #values = new Map<string, boolean>();
  /** Each time that the floor has risen. */
  readonly #floors = [{ at: Number.NEGATIVE_INFINITY, revision: 1, rights: 0 }];
  leases = 0;

  constructor(log: RunLog, settings: Settings) {
    this.#log = log;
    this.#settings = settings;
  }

  /** As it was so long ago. */
  floor(agoMs = 0): Floor {
    return this.#floors.findLast(({ at }) => at <= this.#log.now - agoMs)!;
  }

  /** A client has got an answer that later ones must not contradict. */
  confirm({ revision = 0, rights = 0 }: Partial<Floor>): void {
    const floor = this.floor();
    if (revision <= floor.revision && rights <= floor.rights) return;
    this.#floors.push({
      at: this.#log.now,
      revision: Math.max(revision, floor.revision),
      rights: Math.max(rights, floor.rights),
    });
  }

  /** A client was told that the request with this value has no effect. */
  refused(value: string): void {
    if (this.#values.get(value) === true)
      this.#log.violate(`toldTheTruth: ${value} was refused, but is written`);
    this.#values.set(value, false);
  }

  /** The keys from `start` up to `end` that existed at a revision, in order. */
  keysAt(revision: number, start: string, end: string): KeyChange[] {
    const keys = [...this.#changesOf.keys()].filter((key) => key >= start && key < end).sort();
    return keys.flatMap((key) => {
      const change = this.#changesOf.get(key)!.findLast((one) => one.revision <= revision);
      return change === undefined || change.value === null ? [] : change;
    });
  }

  rightsAt(revision: number): number {
    return this.#revisions[revision]!.rights;
  }

  /** What counts against the quota: the keys at the compacted revision, every later change, and the leases. */
  get liveBytes(): number {
    const { compactRevision, revision } = this.history;
    const changes = [
      ...this.keysAt(compactRevision, "", "\xff"),
      ...this.history.between(compactRevision, revision),
    ];
    const ofKeys = changes.reduce(
      (sum, { key, value }) => sum + CHANGE_BYTES + key.length + (value?.length ?? 0),
      0,
    );
    return ofKeys + this.leases * LEASE_BYTES;
  }

  /** From now on, learns of every command that the store executes. */
  follow(name: string, store: KvMachine): void {
    const applyInSteps = store.applyInSteps.bind(store);
    const restore = store.restore.bind(store);
    let place = { slot: 0, at: 0 };
    let isInside = false;
    const truth = this;
    function* followed(command: KvCommand, slot: number): Generator<undefined, KvResult> {
      place = { slot, at: slot === place.slot ? place.at + 1 : 0 };
      const { revision, limits, leases } = store;
      const quota = limits.state.count.compactRevision === NOT_COUNTED ? 0 : limits.quota;
      const due = command.kind === "leaseExpiry" ? command.leases.filter((one) => leases.has(one)) : [];
      isInside = true;
      try {
        const steps = applyInSteps(command, slot);
        let step = steps.next();
        for (; step.done !== true; step = steps.next()) {
          // An expiry creates a revision for each lease, which the truth learns of only with the result.
          if (store.revision > revision) continue;
          truth.#log.reach("a command pauses");
          yield;
        }
        const expired = due.filter((one) => !leases.has(one)).map(({ id }) => id);
        truth.#executed(`slot ${slot}, command ${place.at}`, name, command, step.value, { quota, expired });
        return step.value;
      } finally {
        isInside = false;
      }
    }
    // The store calls itself after a pause.
    store.applyInSteps = (command, slot) => (isInside ? applyInSteps : followed)(command, slot);
    store.restore = async (chunks, meta) => {
      await restore(chunks, meta);
      place = { slot: 0, at: 0 };
      this.#log.reach("a member installs a snapshot");
    };
  }

  #executed(place: string, name: string, command: KvCommand, result: KvResult, around: Around): void {
    const told = `${command.kind}: ${result.kind === "refused" ? result.refusal : "done"} at ${result.revision} ${answerText(result)}`;
    const before = this.#results.get(place);
    if (before !== undefined) {
      if (before !== told) this.#log.violate(`sameResults: ${name}, ${place}: ${told}, elsewhere ${before}`);
      return;
    }
    this.#results.set(place, told);
    this.#log.tell(
      name,
      `executes ${place}, ${command.kind}: ${result.kind === "refused" ? result.refusal : result.revision}`,
    );
    const { history } = this;
    const { revision } = history;
    // A repeated write gets the result of the first.
    if (command.kind === "sessionWrite" && result.kind !== "refused" && result.revision <= revision) return;
    const inner = command.kind === "sessionWrite" ? { ...command.command, caller: command.caller } : command;
    if (inner.kind === "put") this.#judgeRefusal(inner, result, inner !== command);
    if (result.kind === "refused") return;
    const isWrite = inner.kind === "put" || inner.kind === "txn" || inner.kind === "deleteRange";
    const wasFull = isWrite && around.quota > 0 && this.liveBytes >= around.quota;
    if (inner.kind === "accounts") this.rights.add(inner.order);
    if (inner.kind === "compact") this.#judgeCompaction(inner.request.revision);
    this.leases +=
      Number(inner.kind === "leaseGrant") - Number(inner.kind === "leaseRevoke") - around.expired.length;
    for (const id of around.expired) this.#judgeExpiry(id);
    history.add(inner, result);
    if (history.revision !== result.revision)
      this.#log.violate(`revisions: ${place} ends at revision ${result.revision}, not ${history.revision}`);
    for (const change of history.between(revision, history.revision)) {
      if (isWrite) this.#judgeChange(change, inner.caller, wasFull);
      this.#add(change);
    }
  }

  #add(change: KeyChange): void {
    const { revision, key, value } = change;
    this.#revisions[revision] = { at: this.#log.now, rights: this.rights.verdicts.length - 1 };
    if (!this.#changesOf.has(key)) this.#changesOf.set(key, []);
    this.#changesOf.get(key)!.push(change);
    // The keys of locks have no value.
    if (!value) return;
    const known = this.#values.get(value);
    if (known !== undefined)
      this.#log.violate(
        known
          ? `exactlyOnce: ${value} is written twice`
          : `toldTheTruth: ${value} was refused, but is written`,
      );
    this.#values.set(value, true);
  }

  #mayWrite(caller: Caller | undefined, key: string): boolean {
    return this.rights.verdicts.at(-1)!(caller?.name ?? "", "write", prefixOf(key));
  }

  #judgeRefusal(
    { request, caller }: KvCommand & { kind: "put" },
    result: KvResult,
    hasSession: boolean,
  ): void {
    if (result.kind !== "refused") return;
    if (result.refusal === "noSpace") this.#log.reach("a write is refused by the quota");
    // Previous values and leases need further rights, and a session belongs to its user.
    if (result.refusal !== "permissionDenied" || request.prevKv || request.lease !== 0n || hasSession) return;
    this.#log.reach("a write is denied");
    const key = latin1OfBytes(request.key);
    if (this.#mayWrite(caller, key))
      this.#log.violate(`followsRights: a write of ${key} by ${caller?.name} is denied`);
  }

  #judgeChange({ key, value }: KeyChange, caller: Caller | undefined, wasFull: boolean): void {
    // A member takes a waiter out of the queue of a lock.
    if (caller?.by === "member" && value === null && key.includes("/lock/")) return;
    if (!this.#mayWrite(caller, key))
      this.#log.violate(`followsRights: a write of ${key} by ${caller?.name} is executed`);
    if (wasFull && value !== null)
      this.#log.violate(`keepsQuota: ${key} is written although the store is full`);
    if (caller !== undefined && caller.name !== "root") this.#log.reach("a write is allowed to a user");
    if (caller?.by === "certificate") this.#log.reach("a certificate names a user");
  }

  #judgeCompaction(revision: number): void {
    if (this.askedCompactions.has(revision)) return;
    this.#log.reach("the history is compacted automatically");
    const age = this.#log.now - this.#revisions[revision]!.at;
    if (age < this.#settings.retentionMs * (1 - DRIFT) || this.#settings.retentionMs === 0)
      this.#log.violate(`keepsHistory: revision ${revision} is compacted after ${age} ms`);
  }

  #judgeExpiry(id: bigint): void {
    this.#log.reach("a lease expires");
    const early = (this.leasesHeld.get(id) ?? 0) - this.#log.now;
    if (early > 0) this.#log.violate(`leaseKept: lease ${id} ends ${early} ms too early`);
  }
}

/** The quota before a command, or 0 if the bytes were not counted yet; and the leases that it has ended. */
interface Around {
  readonly quota: number;
  readonly expired: readonly bigint[];
}

function answerText(result: KvResult): string {
  return "response" in result ? latin1OfBytes(encodeAnswer(result)) : "";
}
