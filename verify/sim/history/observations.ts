// What answers reveal about keys at certain revisions, for keys that writes of unknown outcome may put or delete. Rule:
// once a key-value is written, everyone sees the same one until the next write of that key.
import type {
  HistoryOperation,
  KeyValue,
  PlainRequest,
  PlainResponse,
  Request,
  Response,
} from "./operation.js";
import { toldOfChange } from "./operation.js";

/** A key as it was at revision `at`, and the operation that saw it; `kv` is null if the key was missing. */
export interface Observation {
  readonly at: number;
  readonly key: string;
  readonly kv: KeyValue | null;
  readonly operation: number;
}

export class Observations {
  /** By key, sorted by `at`. */
  readonly #byKey = new Map<string, Observation[]>();
  /** By the revision that wrote the value. */
  readonly #byWrite = new Map<number, Observation[]>();
  /** By key, the revisions at which it was definitely put, sorted. */
  readonly #puts = new Map<string, number[]>();
  /** By key, the revisions at which it was deleted if it existed, sorted. */
  readonly #deletes = new Map<string, number[]>();

  /** `alsoPut`: revisions at which a key was definitely put, though no client was told by which operation. */
  constructor(
    operations: readonly HistoryOperation[],
    keys: ReadonlySet<string>,
    alsoPut: Iterable<readonly [key: string, revision: number]>,
  ) {
    for (const [key, revision] of alsoPut) if (keys.has(key)) addTo(this.#puts, key, revision);
    for (const [index, operation] of operations.entries()) {
      for (const observation of observationsOf(operation, index)) {
        if (!keys.has(observation.key)) continue;
        addTo(this.#byKey, observation.key, observation);
        if (observation.kv !== null) addTo(this.#byWrite, observation.kv.modRevision, observation);
      }
      const { outcome, request } = operation;
      if (outcome.kind !== "ok" || !toldOfChange(outcome.response)) continue;
      for (const done of requestsDone(request, outcome.response)) {
        if (!keys.has(done.key)) continue;
        if (done.kind === "put") addTo(this.#puts, done.key, outcome.revision);
        else if (done.kind === "delete") addTo(this.#deletes, done.key, outcome.revision);
      }
    }
    for (const observations of this.#byKey.values()) observations.sort((a, b) => a.at - b.at);
    for (const byKey of [this.#puts, this.#deletes]) {
      for (const revisions of byKey.values()) revisions.sort((a, b) => a - b);
    }
  }

  /** The first one at `revision` or later. */
  next(key: string, revision: number): Observation | undefined {
    const observations = this.#byKey.get(key) ?? [];
    return observations[lowerBound(observations.length, (i) => observations[i]!.at >= revision)];
  }

  /** Those of values written at `revision`. */
  writtenAt(revision: number): readonly Observation[] {
    return this.#byWrite.get(revision) ?? [];
  }

  /** How often `key` was definitely put after revision `after` and up to `to`. */
  putsBetween(key: string, after: number, to: number): number {
    return countBetween(this.#puts.get(key) ?? [], after, to);
  }

  /** Whether an effective delete whose range begins with `key` happened after revision `after` and up to `to`. */
  isDeletedBetween(key: string, after: number, to: number): boolean {
    return countBetween(this.#deletes.get(key) ?? [], after, to) > 0;
  }
}

function countBetween(revisions: readonly number[], after: number, to: number): number {
  const above = (revision: number): number => lowerBound(revisions.length, (i) => revisions[i]! > revision);
  return above(to) - above(after);
}

export function* observationsOf(
  { request, outcome }: HistoryOperation,
  operation: number,
): Generator<Observation> {
  if (outcome.kind !== "ok") return;
  const { revision, response } = outcome;
  const isWrite = toldOfChange(response);
  const requests = requestsDone(request, response);
  for (const [i, plain] of (response.kind === "txn" ? response.responses : [response]).entries()) {
    for (const kv of kvsIn(plain)) {
      const { key } = kv;
      // What a write saw existed before it, or is its own value, which is known anyway.
      if (!isWrite) yield { at: revision, key, kv, operation };
      else if (kv.modRevision < revision) yield { at: revision - 1, key, kv, operation };
    }
    if (!isWrite && isMissing(requests[i], plain)) {
      yield { at: revision, key: requests[i]!.key, kv: null, operation };
    }
  }
}

function kvsIn(response: PlainResponse): readonly KeyValue[] {
  if (response.kind === "get") return response.kvs;
  return response.kind === "put" && response.prevKv !== null ? [response.prevKv] : [];
}

/** Whether the answer shows that the first key of the requested range was missing. */
function isMissing(request: PlainRequest | undefined, response: PlainResponse): boolean {
  if (request === undefined) return false;
  return response.kind === "get"
    ? response.kvs.length === 0
    : response.kind === "delete" && response.deleted === 0;
}

/** The requests that were executed, one for each of the answers. */
export function requestsDone(request: Request, response: Response): readonly PlainRequest[] {
  if (request.kind !== "txn") return [request];
  return response.kind === "txn" && response.succeeded ? request.success : request.failure;
}

export function addTo<K, V>(map: Map<K, V[]>, key: K, value: V): void {
  const list = map.get(key);
  if (list === undefined) map.set(key, [value]);
  else list.push(value);
}

/** The first index below `count` from which on `isReached` holds. */
function lowerBound(count: number, isReached: (index: number) => boolean): number {
  let low = 0;
  let high = count;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isReached(middle)) high = middle;
    else low = middle + 1;
  }
  return low;
}
