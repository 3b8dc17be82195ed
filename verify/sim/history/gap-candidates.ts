// Finds the writes of unknown outcome that may belong to a revision that no client was told. Rule: a write is left out
// only if it cannot belong there in any order, because it was called too late, because clients saw something else
// written at this revision, because only this write can explain what was seen of another revision, or because the next
// value seen of its key was written before or leaves no room for another version.
import { describeOperation } from "./describe.js";
import { addTo, type Observation, Observations, observationsOf } from "./observations.js";
import type { HistoryOperation, PlainRequest, Put, Request } from "./operation.js";
import { plainRequests } from "./operation.js";
import { earliestReturns, type RevisionOrder } from "./revision-order.js";
import type { StoreModel } from "./store-model.js";

/**
 * What clients saw of the write at a revision: these keys with these values, or null if only the key's creation shows.
 */
type Trace = Map<string, { readonly value: string | null; readonly operation: number }>;

export class GapCandidates {
  readonly #operations: readonly HistoryOperation[];
  readonly #order: RevisionOrder;
  readonly #returns: Float64Array;
  readonly #traces = new Map<number, Trace>();
  /** Candidates of the revisions of which something was seen. */
  readonly #fitting = new Map<number, number[]>();
  /** The revision at which an unknown write must stand, if it took effect. */
  readonly #bound = new Map<number, number>();
  /** All other unknown writes, in the order of their calls. */
  readonly #free: number[] = [];
  readonly observations: Observations;

  constructor(operations: readonly HistoryOperation[], order: RevisionOrder, unknown: readonly number[]) {
    this.#operations = operations;
    this.#order = order;
    this.#returns = earliestReturns(operations, order);
    const byPut = this.#indexPuts(unknown);
    for (const [index, operation] of operations.entries()) {
      for (const observation of observationsOf(operation, index)) this.#trace(observation);
    }
    for (const [revision, trace] of this.#traces) {
      const fitting = this.#fittingIn(trace, byPut).filter((index) => this.#isCalledBy(index, revision));
      this.#fitting.set(revision, fitting);
      if (fitting.length === 1 && !this.#bound.has(fitting[0]!)) this.#bound.set(fitting[0]!, revision);
    }
    for (const index of unknown) if (!this.#bound.has(index)) this.#free.push(index);
    this.#free.sort((a, b) => operations[a]!.call - operations[b]!.call);
    const keys = unknown.flatMap((index) => plainRequests(operations[index]!.request).map(({ key }) => key));
    this.observations = new Observations(operations, new Set(keys), this.#tracedPuts());
  }

  /**
   * All writes that may stand at this revision if nothing else were known. What `of` leaves out depends on their keys.
   */
  *possible(revision: number): Generator<number> {
    for (const index of this.#fitting.get(revision) ?? this.#free) {
      if (this.#isCalledBy(index, revision)) yield index;
    }
  }

  /** For the evidence: which operations saw the write at this revision. */
  toldOf(revision: number): string {
    const trace = this.#traces.get(revision);
    if (trace === undefined) return "";
    const [[key, { value, operation }]] = [...trace] as [
      [string, { value: string | null; operation: number }],
    ];
    const seen = value === null ? `the creation of ${key}` : `${key}=${value}`;
    return `: ${describeOperation(this.#operations[operation]!, operation)} saw ${seen} of it`;
  }

  /** The candidates for `revision`, with the best one last. */
  of(revision: number, model: StoreModel, taken: ReadonlySet<number>): number[] {
    const traced = this.#fitting.get(revision);
    const found: { index: number; deadline: number }[] = [];
    for (const index of traced ?? this.#free) {
      if (taken.has(index) || (this.#bound.get(index) ?? revision) !== revision) continue;
      if (!this.#isCalledBy(index, revision)) {
        if (traced === undefined) break;
        continue;
      }
      const { request } = this.#operations[index]!;
      const deadline = this.#deadlineOf(request, revision, model);
      if (deadline !== null && changes(model, request)) found.push({ index, deadline });
    }
    // The last one is tried first: the earliest deadline and, among equals, the one called last.
    found.sort((a, b) => (a.deadline === b.deadline ? 0 : b.deadline - a.deadline));
    return found.map(({ index }) => index);
  }

  /** The write was called before everything at or after this revision returned. */
  #isCalledBy(index: number, revision: number): boolean {
    return this.#operations[index]!.call <= this.#returns[revision]!;
  }

  /** Indexes unknown writes by each key and value that they may put, and by each key. */
  #indexPuts(unknown: readonly number[]): Map<string, number[]> {
    const byPut = new Map<string, number[]>();
    for (const index of unknown) {
      for (const { key, value } of putsOf(this.#operations[index]!.request)) {
        addTo(byPut, putName(key, value), index);
        addTo(byPut, putName(key, null), index);
      }
    }
    return byPut;
  }

  #fittingIn(trace: Trace, byPut: ReadonlyMap<string, readonly number[]>): number[] {
    let fitting: readonly number[] | null = null;
    for (const [key, { value }] of trace) {
      const able: readonly number[] = byPut.get(putName(key, value)) ?? [];
      fitting = fitting === null ? [...new Set(able)] : fitting.filter((index) => able.includes(index));
    }
    return [...(fitting ?? [])];
  }

  #isGap(revision: number): boolean {
    return revision >= 2 && revision <= this.#order.highest && this.#order.writes[revision] === -1;
  }

  #trace({ kv, operation }: Observation): void {
    if (kv === null) return;
    const { key, value, modRevision, createRevision } = kv;
    if (this.#isGap(modRevision)) this.#traceOf(modRevision).set(key, { value, operation });
    if (createRevision === modRevision || !this.#isGap(createRevision)) return;
    const trace = this.#traceOf(createRevision);
    if (!trace.has(key)) trace.set(key, { value: null, operation });
  }

  /**
   * If a client saw a key that was written at such a revision, the write was a put, and counts in the key's version.
   */
  *#tracedPuts(): Generator<readonly [key: string, revision: number]> {
    for (const [revision, trace] of this.#traces) for (const key of trace.keys()) yield [key, revision];
  }

  #traceOf(revision: number): Trace {
    let trace = this.#traces.get(revision);
    if (trace === undefined) {
      trace = new Map();
      this.#traces.set(revision, trace);
    }
    return trace;
  }

  /**
   * The revision by which a write like this is needed, or a rank for how unlikely it is; null if it cannot stand here.
   */
  #deadlineOf(request: Request, revision: number, model: StoreModel): number | null {
    if (request.kind === "txn" || request.kind === "get") return UNNEEDED;
    const next = this.observations.next(request.key, revision);
    if (next === undefined) return UNNEEDED;
    if (next.kv === null) return this.#deadlineOfDelete(request, revision, next.at, model);
    const { createRevision, modRevision, version } = next.kv;
    if (modRevision < revision) return null;
    if (createRevision > revision) return this.#deadlineOfDelete(request, revision, createRevision, model);
    // Nothing deleted the key between its creation and the time when it was seen.
    if (request.kind === "delete") return createRevision < revision ? null : createRevision;
    const now = model.kvOf(request.key);
    if (now === null ? createRevision !== revision : createRevision !== now.createRevision) return null;
    const puts = this.observations.putsBetween(request.key, revision, modRevision);
    return (now?.version ?? 0) + 1 + puts <= version ? modRevision : null;
  }

  /** For a put or delete at `revision` of a key that is missing at `end`, or created again there. */
  #deadlineOfDelete(request: PlainRequest, revision: number, end: number, model: StoreModel): number {
    if (this.observations.isDeletedBetween(request.key, revision, end)) return UNNEEDED;
    if (request.kind === "delete") return end;
    return model.kvOf(request.key) === null ? UNLIKELY : UNNEEDED;
  }
}

/** Above all revisions: no later answer needs this write. */
const UNNEEDED = Number.MAX_VALUE;
/** Another write would have to undo it before the key is seen. */
const UNLIKELY = Number.POSITIVE_INFINITY;

/** `model` must be remembering changes, so that this one can be undone. */
function changes(model: StoreModel, request: Request): boolean {
  if (request.kind === "put") return true;
  const mark = model.mark();
  model.apply(request);
  const isChanged = model.revision !== mark.revision;
  model.goBack(mark);
  return isChanged;
}

const putName = (key: string, value: string | null): string => JSON.stringify([key, value]);

function putsOf(request: Request): Put[] {
  return plainRequests(request).filter((plain) => plain.kind === "put");
}
