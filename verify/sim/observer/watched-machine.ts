// Wraps the key-value machine of one life. The same command at the same place gives the same result on every replica
// and in every life (invariants 13 and 15), no command is executed at two places (22), and each command that changes
// something creates a revision (16).
import { bytesEqual } from "../../../src/base/bytes.js";
import type { CancelSignal } from "../../../src/base/cancel.js";
import { EMPTY_DIGEST, mixBytes } from "../../../src/base/digest.js";
import type { DurableState, StateMachine } from "../../../src/library/machine/machine.js";
import type { Slot } from "../../../src/paxos/terms/ballot.js";
import type { KvMachine } from "../../../src/server/kv/machine.js";
import { encodeCommand } from "../../../src/server/kv/requests/codec.js";
import type { SessionWrite } from "../../../src/server/kv/state/client-sessions.js";
import type { KvAnswer, KvCommand, KvQuery, KvResult } from "../../../src/server/kv/state/commands.js";
import { FIRST_REVISION } from "../../../src/server/kv/state/mvcc-store.js";
import { RangeRequest } from "../../../src/transport/proto/gen/rpc.js";
import { BySlot } from "./by-slot.js";
import { InvariantBroken, payloadKey } from "./ghost.js";
import { KeyHistory } from "./key-history.js";
import { SessionWrites } from "./session-writes.js";
import { NEVER_ASKED } from "./state-rot.js";

export interface ExecutedCommand {
  readonly slot: Slot;
  /** Its position within the slot. */
  readonly at: number;
  /** Its `payloadKey`. */
  readonly payload: string;
  readonly bytes: Uint8Array;
  /** The revision after it. */
  readonly revision: number;
  /** How many keys a deletion removed. */
  readonly deleted: number;
  /** When it was first executed by any replica, in true time. */
  readonly time: number;
}

/**
 * Refusals have no effect, and clients in this world cannot see compactions, nor leases and sessions apart from keys:
 * none of them has a place in the order.
 */
const IN_ORDER: ReadonlySet<KvResult["kind"]> = new Set(["put", "deleteRange", "txn"]);

/** The result of a command when it was first executed. */
interface Told {
  readonly payload: Uint8Array;
  readonly result: KvResult;
}

/** Everything that any replica has executed, by slot and position. */
export class Executions {
  /** The commands of each slot, in order. */
  readonly #bySlot: BySlot<Told[]>;
  /** The slot of each command, by its bytes. */
  readonly #places: Map<string, Slot>;
  /** Called when a replica has ended a lease because of its age. */
  onExpired: (id: bigint) => void;
  /** Called when a key was deleted with its lease, with the `payload` of that deletion. */
  onKeysExpired: (keys: readonly string[], payload: string) => void;
  /** In order of execution, each command once. */
  readonly executed: ExecutedCommand[];
  readonly keys = new KeyHistory();
  readonly #sessionWrites = new SessionWrites();

  /** The command that was encoded last. */
  #encoded: { readonly command: KvCommand; readonly bytes: Uint8Array } | null;
  readonly #violate: (broken: InvariantBroken) => void;
  readonly #now: () => number;

  /**
   * `violate` is called instead of throwing, because an error thrown by the machine would count as a refusal of the
   * command.
   */
  constructor(violate: (broken: InvariantBroken) => void, now: () => number) {
    this.#encoded = null;
    this.#violate = violate;
    this.#now = now;
    this.#bySlot = new BySlot();
    this.#places = new Map();
    this.executed = [];
    this.onExpired = () => {};
    this.onKeysExpired = () => {};
  }

  /** The client encodes a command to get its key, and right after that the replica usually encodes the same one. */
  encode(command: KvCommand): Uint8Array {
    if (this.#encoded?.command !== command) this.#encoded = { command, bytes: encodeCommand(command) };
    return this.#encoded.bytes;
  }

  note(id: number, slot: Slot, at: number, command: KvCommand, payload: Uint8Array, result: KvResult): void {
    let inSlot = this.#bySlot.get(slot);
    if (inSlot === undefined) {
      inSlot = [];
      this.#bySlot.set(slot, inSlot);
    }
    const before = inSlot[at];
    if (before !== undefined) {
      if (bytesEqual(before.payload, payload) && isSameResult(before.result, result)) return;
      const where = `replica ${id}, slot ${slot}, command ${at}`;
      const told = `${describe(payload, result)}, elsewhere ${describe(before.payload, before.result)}`;
      this.#violate(new InvariantBroken(`sameResults: ${where}: ${told}`));
      return;
    }
    inSlot[at] = { payload, result };
    if (command.kind !== "sessionWrite") this.#noteEffect(id, slot, at, command, payload, result);
    else if (this.#isFirst(command.write, result))
      this.#noteEffect(id, slot, at, command.command, payload, result);
  }

  /** A client seldom reads just when a command pauses, so this does: no key may be newer than the answer (16). */
  checkPause(id: number, command: KvCommand, machine: KvMachine): void {
    if (command.kind !== "txn") return;
    for (const { requestPut } of command.request.success) {
      if (requestPut === undefined) continue;
      const answer = machine.query({
        kind: "range",
        request: RangeRequest.fromPartial({ key: requestPut.key }),
      });
      if (answer instanceof Promise || answer.kind !== "range") continue;
      if (answer.response.kvs.every(({ modRevision }) => modRevision <= answer.revision)) continue;
      const what = `replica ${id} shows a part of the change after revision ${answer.revision}`;
      this.#violate(new InvariantBroken(`wholeChanges: ${what}`));
    }
  }

  #isFirst(write: SessionWrite, result: KvResult): boolean {
    try {
      return this.#sessionWrites.add(write, result);
    } catch (error) {
      this.#violate(error as InvariantBroken);
      return false;
    }
  }

  #noteEffect(
    id: number,
    slot: Slot,
    at: number,
    command: KvCommand,
    payload: Uint8Array,
    result: KvResult,
  ): void {
    // Puts and transactions contain a unique value; two deletions can be identical.
    const isUnique = command.kind === "put" || command.kind === "txn";
    const key = payloadKey(payload);
    const place = isUnique ? this.#places.get(key) : undefined;
    if (place !== undefined) {
      const what = `replica ${id} executes in slot ${slot} what was executed in slot ${place}`;
      this.#violate(new InvariantBroken(`exactlyOnce: ${what}`));
    }
    if (isUnique) this.#places.set(key, slot);
    const expired = this.keys.add(command, result);
    this.#checkRevision(id, slot, result, expired.length);
    for (const keys of expired) this.#noteExpired(slot, at, payload, keys);
    if (!IN_ORDER.has(result.kind)) return;
    const deleted = result.kind === "deleteRange" ? result.response.deleted : 0;
    const { revision } = result;
    this.executed.push({ slot, at, payload: key, bytes: payload, revision, deleted, time: this.#now() });
  }

  /** The deletion of keys with their leases takes a place in the order, as if somebody had asked for that. */
  #noteExpired(slot: Slot, at: number, bytes: Uint8Array, keys: readonly string[]): void {
    const revision = this.#lastRevision + 1;
    const payload = `expired ${revision}`;
    this.onKeysExpired(keys, payload);
    this.executed.push({ slot, at, payload, bytes, revision, deleted: keys.length, time: this.#now() });
  }

  get #lastRevision(): number {
    return this.executed.at(-1)?.revision ?? FIRST_REVISION;
  }

  /**
   * Revisions (16): a command that changes something adds one, and an expiry one for each lease with keys. Any other
   * command leaves the revision as it is.
   */
  #checkRevision(id: number, slot: Slot, result: KvResult, expired: number): void {
    const before = this.#lastRevision;
    if (result.revision === before + (hasChanged(result) ? 1 : expired)) return;
    const what = `replica ${id}, slot ${slot}: ${describeResult(result)} after revision ${before}`;
    this.#violate(new InvariantBroken(`revisions: ${what}`));
  }

  /** The revision after the commands of all slots up to `slot`. */
  revisionAt(slot: Slot): number {
    let low = 0;
    let high = this.executed.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.executed[middle]!.slot <= slot) low = middle + 1;
      else high = middle;
    }
    return this.executed[low - 1]?.revision ?? FIRST_REVISION;
  }
}

/** Whether a command with this result has changed the store. */
function hasChanged(result: KvResult): boolean {
  if (result.kind === "put") return true;
  if (result.kind === "deleteRange") return result.response.deleted > 0;
  if (result.kind !== "txn") return false;
  return result.response.responses.some(({ responsePut, responseDeleteRange }) => {
    return responsePut !== undefined || (responseDeleteRange?.deleted ?? 0) > 0;
  });
}

function isSameResult(a: KvResult, b: KvResult): boolean {
  if (a.revision !== b.revision) return false;
  if (a.kind === "deleteRange") return b.kind === "deleteRange" && a.response.deleted === b.response.deleted;
  if (a.kind === "txn") return b.kind === "txn" && a.response.succeeded === b.response.succeeded;
  if (a.kind === "refused") return b.kind === "refused" && a.refusal === b.refusal;
  return a.kind === b.kind;
}

function describe(payload: Uint8Array, result: KvResult): string {
  return `${mixBytes(EMPTY_DIGEST, payload)} ${describeResult(result)}`;
}

function describeResult(result: KvResult): string {
  const { kind, revision } = result;
  if (result.kind === "deleteRange") return `${kind} ${revision} ${result.response.deleted}`;
  if (result.kind === "txn") return `${kind} ${revision} ${result.response.succeeded}`;
  return result.kind === "refused" ? `${kind} ${revision} ${result.refusal}` : `${kind} ${revision}`;
}

/** Most turns take no time here, so a transaction pauses for many, and timers, reads and crashes come between. */
const PAUSE_TURNS = 40;

export class WatchedMachine implements StateMachine<KvCommand, KvResult, KvQuery, KvAnswer> {
  readonly durable?: DurableState;
  readonly sharesNothing = true;
  readonly #machine: KvMachine;
  readonly #id: number;
  readonly #executions: Executions;
  readonly #onUse: () => void;
  readonly #onCommand: (at: number) => void;
  readonly #onRestored: () => void;
  readonly #wrongly: (slot: Slot) => number;
  #slot: Slot;
  #at: number;
  /** The key of the last decoded command, which is the next to be applied. */
  #payload: Uint8Array;

  /**
   * `onUse` is called when a command is applied or a query answered, `onRestored` when a snapshot has replaced the
   * state. `wrongly`: how many extra commands to execute before the first command of a slot (`state-rot.ts`).
   * `onCommand` gets the position of each command in its slot. `isVolatile`: hides that the machine is durable.
   */
  constructor(
    machine: KvMachine,
    id: number,
    executions: Executions,
    isVolatile: boolean,
    hooks: {
      readonly onUse: () => void;
      readonly onCommand: (at: number) => void;
      readonly onRestored: () => void;
      wrongly(slot: Slot): number;
    },
  ) {
    if (!isVolatile) this.durable = machine.durable;
    this.#machine = machine;
    this.#id = id;
    this.#executions = executions;
    this.#onUse = hooks.onUse;
    this.#onCommand = hooks.onCommand;
    this.#onRestored = hooks.onRestored;
    this.#wrongly = hooks.wrongly;
    this.#slot = 0;
    this.#at = 0;
    this.#payload = new Uint8Array(0);
  }

  encode(command: KvCommand): Uint8Array {
    return this.#executions.encode(command);
  }

  decode(bytes: Uint8Array): KvCommand {
    this.#payload = bytes;
    return this.#machine.decode(bytes);
  }

  apply(): KvResult {
    throw new Error("replicas call applyInSteps");
  }

  *applyInSteps(command: KvCommand, slot: Slot): Generator<undefined, KvResult> {
    // Other commands are decoded while this one pauses.
    const payload = this.#payload;
    this.#onUse();
    this.#at = slot === this.#slot ? this.#at + 1 : 0;
    this.#onCommand(this.#at);
    if (this.#at === 0) for (let i = this.#wrongly(slot); i > 0; i -= 1) this.#machine.apply(NEVER_ASKED);
    const { leases } = this.#machine;
    const due = command.kind === "leaseExpiry" ? command.leases.filter((one) => leases.has(one)) : [];
    const { revision } = this.#machine;
    const steps = this.#machine.applyInSteps(command, slot);
    let step = steps.next();
    for (; step.done !== true; step = steps.next()) {
      this.#executions.checkPause(this.#id, command, this.#machine);
      // An expiry creates a revision for each lease, and the observer learns of them only with the result.
      if (this.#machine.revision > revision) continue;
      for (let turn = command.kind === "txn" ? PAUSE_TURNS : 1; turn > 0; turn -= 1) yield;
      this.#onUse();
    }
    const result = step.value;
    for (const lease of due) if (!leases.has(lease)) this.#executions.onExpired(lease.id);
    this.#slot = slot;
    this.#executions.note(this.#id, slot, this.#at, command, payload, result);
    return result;
  }

  query(query: KvQuery, signal?: CancelSignal): KvAnswer | Promise<KvAnswer> {
    this.#onUse();
    return this.#machine.query(query, signal);
  }

  grows(command: KvCommand): boolean {
    return this.#machine.grows(command);
  }

  digest(): number {
    return this.#machine.digest();
  }

  snapshot(protocolVersion?: number): AsyncIterable<Uint8Array> {
    return this.#machine.snapshot(protocolVersion);
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    await this.#machine.restore(chunks);
    this.#onRestored();
  }
}
