// Finds the functions that a statement would store in the schema, where every replica must be able to run them. It
// reads the text, because SQLite's authorizer hears of those in views, triggers and defaults only when they are used.
import { refused } from "../../sql/queries/sql-error.js";
import { firstTokens, headOf, unquoted } from "./sql-text.js";
import { kindOf } from "./statement-kind.js";

/** Only in an expression is a name before a parenthesis a function. `targets` are the columns of a SET. */
type Place = "expression" | "names" | "tables" | "targets";

/** The statement, or what a pair of parentheses encloses. */
interface Level {
  place: Place;
  afterComma: Place;
  /** The function whose arguments these seem to be. */
  readonly callee: string | null;
}

const setOf = (words: string): ReadonlySet<string> => new Set(words.split(" "));

const CLAUSES = setOf("select values where group having order limit returning");
/** An operand follows these, and none can name a function unless it is quoted. */
const KEYWORDS = setOf("all and between case distinct else escape exists from in is on or then when");
const LIKE_CALLS = setOf("cast raise");
/** These are keywords after an operand, and names elsewhere. */
const CONNECTIVES = setOf("filter offset over");
const OPERATORS = setOf("glob like match regexp");
const POSTFIXES = setOf("end isnull notnull null");
const TIMES = setOf("current_date current_time current_timestamp");
const BEFORE_BY = setOf("group order partition");
const BEFORE_EXPRESSION = setOf("as check default");
const WORD_OR_QUOTED = /^[\w$\u0080-\uffff"'`[]/;
/** `1.5`, `1.e5` and `x'00'` are several tokens each. */
const REST_OF_LITERAL = /^(?:e?\d|')/;
const STORING = /^(?:CREATE (?:UNIQUE )?|ALTER )(TABLE|VIEW|INDEX|TRIGGER) /;

/**
 * The names are in lower case. `sql` is one statement. The text cannot tell whether a table without `temp.` is
 * temporary, so an index, a trigger or a new column of such a table counts too.
 */
export function functionsInSchema(sql: string): Set<string> {
  const object = STORING.exec(headOf(sql, 4))?.[1];
  if (object === undefined || kindOf(sql) === "temporary") return new Set();
  // SQLite ignores the case of ASCII letters only, but callers use toLowerCase for their names too.
  const tokens = firstTokens(sql.toLowerCase(), Number.POSITIVE_INFINITY).flatMap((token) =>
    token.startsWith(";") ? [";", token.slice(1)] : token,
  );
  const storesNone =
    tokens[0] === "alter"
      ? unquoted(tokens[2]!) === "temp" && tokens[3] === "."
      : object === "TABLE" && tokens.find((token) => token === "as" || token === "(") === "as";
  return storesNone ? new Set() : new Scanner(object, tokens).scan();
}

/** It has the text of the refusal for each name. */
export type BarredFunctions = Pick<ReadonlyMap<string, string>, "get">;

export function checkSchemaFunctions(sql: string, barred: BarredFunctions): void {
  for (const name of functionsInSchema(sql)) {
    const refusal = barred.get(name);
    if (refusal !== undefined) throw refused(refusal);
  }
}

/** It need not notice bad syntax, which SQLite refuses. */
class Scanner {
  readonly #object: string;
  readonly #tokens: readonly string[];
  readonly #found = new Set<string>();
  readonly #outer: Level[] = [];
  #level: Level = { place: "names", afterComma: "names", callee: null };
  #at = 0;
  /** This tells the operator MATCH from a column with that name. */
  #isAfterOperand = false;

  constructor(object: string, tokens: readonly string[]) {
    this.#object = object;
    this.#tokens = tokens;
  }

  scan(): Set<string> {
    for (; this.#at < this.#tokens.length; this.#at += 1) {
      const token = this.#peek(0);
      if (token === "(") this.#open(this.#placeInParentheses(), null);
      else if (token === ")") this.#close();
      else if (this.#changePlace(token)) this.#isAfterOperand = false;
      else if (this.#level.place === "expression") this.#readExpression(token);
      else if (TIMES.has(token) && ["default", "+", "-"].includes(this.#peek(-1))) this.#found.add(token);
    }
    return this.#found;
  }

  #peek(offset: number): string {
    return this.#tokens[this.#at + offset] ?? "";
  }

  #placeInParentheses(): Place {
    const before = this.#peek(-1);
    const { place } = this.#level;
    if (this.#object === "INDEX" || BEFORE_EXPRESSION.has(before)) return "expression";
    if (before === "using") return "names";
    const isTableFunction = place === "tables" && !["from", "join", ",", "("].includes(before);
    return isTableFunction ? "expression" : place;
  }

  #open(place: Place, callee: string | null): void {
    this.#outer.push(this.#level);
    this.#level = { place, afterComma: place, callee };
    this.#isAfterOperand = false;
  }

  #close(): void {
    const { callee } = this.#level;
    const afterAs = this.#peek(this.#peek(2) === "materialized" ? 3 : 2);
    const isCommonTable = this.#peek(1) === "as" && (afterAs === "(" || afterAs === "not");
    const isFrame = ["rows", "range", "groups"].includes(callee ?? "") && this.#peek(1) === "preceding";
    if (callee !== null && !isCommonTable && !isFrame) this.#found.add(callee);
    this.#level = this.#outer.pop() ?? this.#level;
    this.#isAfterOperand = true;
  }

  /** Returns whether `token` begins a clause, or a part of one. */
  #changePlace(token: string): boolean {
    const level = this.#level;
    const clause = this.#clauseAt(token);
    const place = clause ?? this.#partAt(token);
    level.afterComma = clause ?? level.afterComma;
    level.place = place ?? level.place;
    return place !== null;
  }

  #clauseAt(token: string): Place | null {
    if (CLAUSES.has(token)) return "expression";
    if (token === "join" || (token === "from" && this.#peek(-1) !== "distinct")) return "tables";
    if (token === "set" && this.#object === "TRIGGER") return "targets";
    return token === ";" || token === "into" || token === "update" ? "names" : null;
  }

  #partAt(token: string): Place | null {
    const { afterComma } = this.#level;
    if (token === ",") return afterComma;
    if (token === "as") return "names";
    if (token === "on") return afterComma === "names" ? null : "expression";
    return token === "when" || (token === "=" && afterComma === "targets") ? "expression" : null;
  }

  #readExpression(token: string): void {
    const before = this.#peek(-1);
    // Both `NOT match` and `a NOT MATCH b` go on as they would without it, and so does `1.` without its point.
    if (token === "not" || (token === "." && /^\d/.test(before))) return;
    if (token === ">" && before === "-") this.#found.add(this.#peek(1) === ">" ? "->>" : "->");
    if (!WORD_OR_QUOTED.test(token) || this.#isKeyword(token)) this.#isAfterOperand = false;
    else if (this.#peek(1) === "(") {
      this.#at += 1;
      this.#open("expression", before === "in" || LIKE_CALLS.has(token) ? null : unquoted(token));
    } else if (this.#isAfterOperand) {
      if (OPERATORS.has(token) && this.#peek(1) !== "as") this.#found.add(token);
      this.#isAfterOperand = POSTFIXES.has(token) || REST_OF_LITERAL.test(token);
    } else {
      if (TIMES.has(token) && before !== ".") this.#found.add(token);
      this.#isAfterOperand = true;
    }
  }

  #isKeyword(token: string): boolean {
    if (token === "by") return BEFORE_BY.has(this.#peek(-1));
    if (token === "conflict") return this.#object === "TRIGGER" && this.#peek(-1) === "on";
    return KEYWORDS.has(token) || (this.#isAfterOperand && CONNECTIVES.has(token));
  }
}
