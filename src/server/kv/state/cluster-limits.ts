// The limits of the whole cluster, the bytes that count against its quota, the alarms that clients have raised, and
// whether a migration keeps them from writing. Rule: the count depends only on the log. Every write adds to it, and
// what a compaction frees is counted by one member and proposed, because the replicas free records at different times.
import { unreachable } from "../../../base/assert.js";
import { AlarmType } from "../../../transport/proto/gen/rpc.js";

/** Named as the flags of `synod serve`. A limit is stored by its position here. */
export const LIMIT_NAMES = [
  "quota-backend-bytes",
  "max-txn-ops",
  "max-watches-per-user",
  "max-leases-per-user",
  "max-requests-per-user",
] as const;
export type LimitName = (typeof LIMIT_NAMES)[number];
/** 0 stands for no limit. */
export type LimitValues = Readonly<Partial<Record<LimitName, number>>>;

export const DEFAULT_LIMIT_VALUES: Required<LimitValues> = {
  "quota-backend-bytes": 0,
  "max-txn-ops": 128,
  "max-watches-per-user": 0,
  "max-leases-per-user": 0,
  "max-requests-per-user": 0,
};

/** What a put or a delete counts besides its key and value, and what a lease counts. */
export const CHANGE_BYTES = 32;
export const LEASE_BYTES = 64;
/** The part of the quota from which operators are warned. */
const WARNING_SHARE = 0.8;
export const MAX_RAISED_ALARMS = 64;
/** Less than any compacted revision. */
export const NOT_COUNTED = -2;

/** The live bytes of the keys at one moment. */
export interface ByteCount {
  readonly bytes: number;
  /** `ClusterLimits.written` and the compacted revision at that moment. */
  readonly written: number;
  readonly compactRevision: number;
}

export interface RaisedAlarm {
  /** As the client gave it; it need not be a member's. */
  readonly memberID: bigint;
  readonly alarm: AlarmType;
}

export type LimitsChange =
  /** The flags that a member was started with. */
  | { readonly kind: "flags"; readonly member: number; readonly values: LimitValues }
  /** An operator overrides the flags. Null ends that. */
  | { readonly kind: "override"; readonly name: LimitName; readonly value: number | null }
  | { readonly kind: "count"; readonly count: ByteCount }
  | { readonly kind: "raise" | "clear"; readonly alarm: RaisedAlarm };

export interface Migration {
  /** The id of the cluster whose data is copied. */
  readonly source: bigint;
  readonly isDone: boolean;
}

/** It is replaced, never changed. */
export interface LimitsState {
  readonly flags: ReadonlyMap<number, LimitValues>;
  readonly overrides: LimitValues;
  readonly count: ByteCount;
  readonly raised: readonly RaisedAlarm[];
  readonly migration?: Migration;
}

const FRESH_STATE: LimitsState = {
  flags: new Map(),
  overrides: {},
  count: { bytes: 0, written: 0, compactRevision: NOT_COUNTED },
  raised: [],
};

interface Store {
  readonly leases: { readonly size: number };
  readonly compactRevision: number;
}

export class ClusterLimits {
  readonly #store: Store;
  #state = FRESH_STATE;
  /** Bytes of all puts and deletes since the first change of the limits. */
  written = 0;
  /** Until the first change nothing is counted or stored, so that the state is that of earlier releases. */
  areUsed = false;
  /** The limits in effect. */
  values = DEFAULT_LIMIT_VALUES;

  constructor(store: Store) {
    this.#store = store;
  }

  get state(): LimitsState {
    return this.#state;
  }

  /** 0: there is none. */
  get quota(): number {
    return this.values["quota-backend-bytes"];
  }

  get maxTxnOps(): number {
    return this.values["max-txn-ops"] || Number.POSITIVE_INFINITY;
  }

  /** Only known if there is a quota, and exact only if no count is due. */
  get liveBytes(): number {
    const { bytes, written } = this.#state.count;
    return bytes + (this.written - written) + this.#store.leases.size * LEASE_BYTES;
  }

  get isCountDue(): boolean {
    return this.quota > 0 && this.#state.count.compactRevision !== this.#store.compactRevision;
  }

  get isFull(): boolean {
    return this.quota > 0 && this.liveBytes >= this.quota;
  }

  /** Also if it is full. */
  get isNearlyFull(): boolean {
    return this.quota > 0 && this.liveBytes >= this.quota * WARNING_SHARE;
  }

  /** Meanwhile clients cannot write, and no lease ends. */
  get isMigrating(): boolean {
    return this.#state.migration?.isDone === false;
  }

  setMigration(migration: Migration): void {
    this.restore({ ...this.#state, migration }, this.written);
  }

  isRaised(alarm: AlarmType): boolean {
    return this.#state.raised.some((one) => one.alarm === alarm);
  }

  /** Whether a request may add so many bytes. The one that reaches the quota may, so that a full store looks full. */
  hasRoomFor(bytes: number): boolean {
    if (this.isFull || this.isRaised(AlarmType.NOSPACE)) return false;
    return this.quota === 0 || bytes <= this.quota;
  }

  /** Counts a put or a delete with so many bytes of key and value. */
  add(bytes: number): void {
    if (this.areUsed) this.written += bytes + CHANGE_BYTES;
  }

  restore(state: LimitsState, written: number): void {
    this.#state = state;
    this.written = written;
    this.areUsed = true;
    const values = LIMIT_NAMES.map((name) => [name, valueIn(state, name)]);
    this.values = Object.fromEntries(values) as Required<LimitValues>;
  }

  /** Returns false, and changes nothing, if too many alarms would be raised. */
  change(change: LimitsChange): boolean {
    const state = changed(this.#state, change);
    if (state.raised.length > MAX_RAISED_ALARMS) return false;
    const { written } = this;
    this.restore(state, written);
    // Without a quota nobody counts, so the old count would be far too high when there is one again.
    if (this.quota === 0) this.#state = { ...state, count: { ...FRESH_STATE.count, written } };
    return true;
  }
}

/** Of the members' flags the smallest holds, so the order in which they start does not matter. */
function valueIn({ flags, overrides }: LimitsState, name: LimitName): number {
  const given = [...flags.values()].flatMap((values) => values[name] ?? []);
  return overrides[name] ?? (given.length > 0 ? Math.min(...given) : DEFAULT_LIMIT_VALUES[name]);
}

function changed(state: LimitsState, change: LimitsChange): LimitsState {
  switch (change.kind) {
    case "flags": {
      const flags = new Map(state.flags).set(change.member, change.values);
      if (Object.keys(change.values).length === 0) flags.delete(change.member);
      return { ...state, flags };
    }
    case "override": {
      const { [change.name]: _, ...others } = state.overrides;
      return {
        ...state,
        overrides: change.value === null ? others : { ...others, [change.name]: change.value },
      };
    }
    case "count":
      return change.count.compactRevision > state.count.compactRevision
        ? { ...state, count: change.count }
        : state;
    case "raise":
    case "clear": {
      const { memberID, alarm } = change.alarm;
      const others = state.raised.filter((one) => one.memberID !== memberID || one.alarm !== alarm);
      return { ...state, raised: change.kind === "raise" ? [...others, change.alarm] : others };
    }
    default:
      return unreachable(change);
  }
}
