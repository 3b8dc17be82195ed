// Reads the requests of Hrana, libSQL's protocol, from JSON. Source: HRANA_3_SPEC.md in tursodatabase/libsql.

/// <reference lib="es2024.string" />

import { type Arguments, NO_ARGUMENTS } from "../queries/arguments.js";
import type { StoredValue } from "../queries/stored-value.js";

/** The body is not what the protocol says. */
export class BadRequest extends Error {}

/** The text, or the id under which the stream has stored it. */
export type SqlSource = string | number;

export interface Stmt extends Arguments {
  readonly sql: SqlSource;
  readonly wantsRows: boolean;
}

export type Condition =
  | { readonly type: "ok" | "error"; readonly step: number }
  | { readonly type: "not"; readonly condition: Condition }
  | { readonly type: "and" | "or"; readonly conditions: readonly Condition[] }
  | { readonly type: "is_autocommit" };

export interface BatchStep {
  readonly condition: Condition | null;
  readonly stmt: Stmt;
}

export type StreamRequest =
  | { readonly type: "close" | "get_autocommit" }
  | { readonly type: "execute"; readonly stmt: Stmt }
  | { readonly type: "batch"; readonly steps: readonly BatchStep[] }
  | { readonly type: "sequence" | "describe"; readonly sql: SqlSource }
  | { readonly type: "store_sql"; readonly id: number; readonly sql: string }
  | { readonly type: "close_sql"; readonly id: number };

export interface Pipeline {
  /** Null for a new stream. */
  readonly baton: string | null;
  readonly requests: readonly StreamRequest[];
  /** See `extensions.ts`. */
  readonly connection?: unknown;
}

type Fields = Readonly<Record<string, unknown>>;

const MOST_NESTING = 100;

/** A cursor's body is read as a pipeline of one batch. Throws `BadRequest`. */
export function readPipeline(body: string, isCursor: boolean): Pipeline {
  const { baton = null, requests, batch, connection } = objectIn(parsed(body), "the body");
  return {
    baton: baton === null ? null : textIn(baton, "baton"),
    connection,
    requests: isCursor
      ? [readRequest({ type: "batch", batch })]
      : listIn(requests, "requests").map(readRequest),
  };
}

function parsed(body: string): unknown {
  try {
    return JSON.parse(body);
  } catch (cause) {
    throw new BadRequest("the body must be JSON", { cause });
  }
}

function readRequest(given: unknown): StreamRequest {
  const request = objectIn(given, "a request");
  const { type } = request;
  switch (type) {
    case "close":
    case "get_autocommit":
      return { type };
    case "execute":
      return { type, stmt: readStmt(request.stmt) };
    case "batch":
      return { type, steps: listIn(objectIn(request.batch, "batch").steps, "steps").map(readStep) };
    case "sequence":
    case "describe":
      return { type, sql: readSource(request) };
    case "store_sql":
      return { type, id: integerIn(request.sql_id, "sql_id"), sql: textIn(request.sql, "sql") };
    case "close_sql":
      return { type, id: integerIn(request.sql_id, "sql_id") };
    default:
      throw unknownType("request", type);
  }
}

function readSource({ sql = null, sql_id: id = null }: Fields): SqlSource {
  if ((sql === null) === (id === null)) throw new BadRequest("a statement needs either sql or sql_id");
  return id === null ? textIn(sql, "sql") : integerIn(id, "sql_id");
}

function readStmt(given: unknown): Stmt {
  const stmt = objectIn(given, "stmt");
  const named = listIn(stmt.named_args ?? [], "named_args").map((argument) => {
    const { name, value } = objectIn(argument, "a named argument");
    return [textIn(name, "name"), readValue(value)] as const;
  });
  return {
    sql: readSource(stmt),
    positional: listIn(stmt.args ?? [], "args").map(readValue),
    named: named.length === 0 ? NO_ARGUMENTS.named : new Map(named),
    wantsRows: stmt.want_rows !== false,
  };
}

function readStep(given: unknown): BatchStep {
  const { condition = null, stmt } = objectIn(given, "a step");
  return { condition: condition === null ? null : readCondition(condition, 0), stmt: readStmt(stmt) };
}

function readCondition(given: unknown, depth: number): Condition {
  if (depth > MOST_NESTING) throw new BadRequest(`conditions may be nested at most ${MOST_NESTING} deep`);
  const { type, step, cond, conds } = objectIn(given, "a condition");
  switch (type) {
    case "ok":
    case "error":
      return { type, step: integerIn(step, "step") };
    case "not":
      return { type, condition: readCondition(cond, depth + 1) };
    case "and":
    case "or":
      return { type, conditions: listIn(conds, "conds").map((each) => readCondition(each, depth + 1)) };
    case "is_autocommit":
      return { type };
    default:
      throw unknownType("condition", type);
  }
}

export function readValue(given: unknown): StoredValue {
  const { type, value, base64 } = objectIn(given, "a value");
  switch (type) {
    case "null":
      return null;
    case "integer": {
      const integer = /^-?\d{1,19}$/.test(textIn(value, "an integer")) ? BigInt(value as string) : null;
      if (integer !== null && BigInt.asIntN(64, integer) === integer) return integer;
      throw new BadRequest("an integer must be decimal digits, and fit into 64 bits");
    }
    case "float":
      if (typeof value === "number") return value;
      throw new BadRequest("a float must be a number");
    case "text":
      return textIn(value, "a text");
    case "blob":
      return Buffer.from(textIn(base64, "base64"), "base64");
    default:
      throw unknownType("value", type);
  }
}

function unknownType(what: string, type: unknown): BadRequest {
  return new BadRequest(`no ${what} has the type ${JSON.stringify(type ?? null).slice(0, 40)}`);
}

export function objectIn(given: unknown, what: string): Fields {
  if (typeof given === "object" && given !== null && !Array.isArray(given)) return given as Fields;
  throw new BadRequest(`${what} must be an object`);
}

export function listIn(given: unknown, what: string): unknown[] {
  if (Array.isArray(given)) return given;
  throw new BadRequest(`${what} must be a list`);
}

/** Without halves of surrogate pairs, which the log's UTF-8 cannot have. */
export function textIn(given: unknown, what: string): string {
  if (typeof given === "string") return given.toWellFormed();
  throw new BadRequest(`${what} must be a string`);
}

export function integerIn(given: unknown, what: string): number {
  if (Number.isSafeInteger(given)) return given as number;
  throw new BadRequest(`${what} must be a whole number`);
}
