// A history as data: what each client requested from the API, when, and what the answer was. Keys and values are short
// strings: each character is a byte (latin1), or they are the text itself (utf8). The terms are etcd's. Source: Herlihy
// and Wing, "Linearizability", section 2; docs/internals/history-format.md.

export interface KeyValue {
  readonly key: string;
  readonly value: string;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
}

/**
 * A single key, or the keys from `key` up to but not including `rangeEnd`. "\0" means up to the last key, "" a single
 * key.
 */
export interface KeyRange {
  readonly key: string;
  readonly rangeEnd?: string;
}

export interface Get extends KeyRange {
  readonly kind: "get";
  /** Serializable: answered from the state of a single replica, which may be outdated. */
  readonly local?: boolean;
}

export interface Put {
  readonly kind: "put";
  readonly key: string;
  readonly value: string;
  readonly prevKv?: boolean;
}

export interface Delete extends KeyRange {
  readonly kind: "delete";
}

/** For `value`, the operand is a string, otherwise a number. A missing key has no value, and 0 for everything else. */
export interface Compare {
  readonly key: string;
  readonly target: "value" | "version" | "create" | "mod";
  readonly relation: "=" | "!=" | ">" | "<";
  readonly operand: string | number;
}

export type PlainRequest = Get | Put | Delete;

/** Transactions cannot be nested. */
export interface Txn {
  readonly kind: "txn";
  readonly compares: readonly Compare[];
  readonly success: readonly PlainRequest[];
  readonly failure: readonly PlainRequest[];
}

export type Request = PlainRequest | Txn;

export type PlainResponse =
  | { readonly kind: "get"; readonly kvs: readonly KeyValue[] }
  /** `prevKv` is null if there was no previous value or the client did not ask for it. */
  | { readonly kind: "put"; readonly prevKv: KeyValue | null }
  | { readonly kind: "delete"; readonly deleted: number };

export interface TxnResponse {
  readonly kind: "txn";
  readonly succeeded: boolean;
  readonly responses: readonly PlainResponse[];
}

export type Response = PlainResponse | TxnResponse;

/** `failed`: it had no effect and never will. `unknown`: it takes effect at any time after its call, or never. */
export type Outcome =
  | { readonly kind: "ok"; readonly revision: number; readonly response: Response }
  | { readonly kind: "failed" }
  | { readonly kind: "unknown" };

/**
 * Times come from one clock that all processes share. If one operation returns at the time of another's call, they
 * overlap.
 */
export interface HistoryOperation {
  readonly process: number;
  readonly call: number;
  /** Infinity if the outcome is unknown. */
  readonly return: number;
  readonly request: Request;
  readonly outcome: Outcome;
}

/** An executed command and the index of its operation in the history; null: it came from someone else. */
export interface Executed {
  readonly request: Request;
  readonly operation: number | null;
}

/** The verdict of a checker. Callers treat `undecided` as a failure. The evidence is for people. */
export interface Result {
  readonly verdict: "linearizable" | "violation" | "undecided";
  readonly evidence: string;
}

export function isLocal(request: Request): boolean {
  return request.kind === "get" && request.local === true;
}

/** The earliest time at which it can have taken effect. A local read may return any earlier state. */
export function earliest(operation: HistoryOperation): number {
  return isLocal(operation.request) ? Number.NEGATIVE_INFINITY : operation.call;
}

/** Whether the request may change something. An unanswered request that only reads tells nothing. */
export function mayWrite(request: Request): boolean {
  if (request.kind !== "txn") return request.kind !== "get";
  return request.success.some(mayWrite) || request.failure.some(mayWrite);
}

/** Whether the answer says that the request changed the store, and so raised the revision. */
export function toldOfChange(response: Response): boolean {
  switch (response.kind) {
    case "get":
      return false;
    case "put":
      return true;
    case "delete":
      return response.deleted > 0;
    case "txn":
      return response.responses.some(toldOfChange);
  }
}

/**
 * Sorts by the revisions in the answers: each write, then the operations that saw its revision, and at the end those
 * without a revision.
 */
export function toldPlace({ outcome }: HistoryOperation): number {
  if (outcome.kind !== "ok") return Number.POSITIVE_INFINITY;
  return 2 * outcome.revision + (toldOfChange(outcome.response) ? 0 : 1);
}

/** The requests inside a transaction, or the request itself. */
export function plainRequests(request: Request): readonly PlainRequest[] {
  return request.kind === "txn" ? [...request.success, ...request.failure] : [request];
}
