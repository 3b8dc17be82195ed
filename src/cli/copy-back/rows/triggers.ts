// Takes a CREATE TRIGGER apart, so that a copy can run some of its statements without the others.
import { firstTokens, unquoted } from "../../../database/engine/sql-text.js";
import { folded } from "../../sql/shell/schema.js";

export type TriggerEvent = "insert" | "update" | "delete";

export interface TriggerStatement {
  readonly sql: string;
  /** The table that it writes to. Null for a SELECT. */
  readonly target: string | null;
}

export interface Trigger {
  readonly event: TriggerEvent;
  /** Everything up to and including BEGIN. */
  readonly head: string;
  readonly statements: readonly TriggerStatement[];
}

const EVENTS: readonly string[] = ["insert", "update", "delete"];
const VERBS: readonly string[] = [...EVENTS, "replace", "select", "values", "with"];

export function parseTrigger(sql: string): Trigger {
  const tokens = firstTokens(sql, Number.POSITIVE_INFINITY);
  const words = tokens.map(folded);
  const on = words.indexOf("on");
  // A column may be called `begin` too, but no verb follows that.
  const begin = words.findIndex((word, i) => i > on && word === "begin" && VERBS.includes(words[i + 1]!));
  const starts = [...tokens.keys()].filter((i) => i === begin + 1 || (i > begin && tokens[i]![0] === ";"));
  const offsets = offsetsOf(sql, tokens);
  return {
    event: words.find((word) => EVENTS.includes(word)) as TriggerEvent,
    head: sql.slice(0, offsets[begin + 1]),
    // The last start is that of END.
    statements: starts.slice(0, -1).map((start, i) => {
      const text = sql.slice(offsets[start], offsets[starts[i + 1]!]);
      return { sql: text, target: targetOf(text) };
    }),
  };
}

export function triggerWith({ head }: Trigger, statements: readonly TriggerStatement[]): string {
  return `${head}${statements.map(({ sql }) => sql).join("")}END`;
}

/** Where each token begins. Only spaces, semicolons and comments lie between two. */
function offsetsOf(sql: string, tokens: readonly string[]): number[] {
  const gap = /(?:[\s;]|--.*|\/\*[\s\S]*?\*\/)*/y;
  return tokens.map((token) => {
    gap.exec(sql);
    const start = gap.lastIndex;
    gap.lastIndex += token.replace(/^;/, "").length;
    return start;
  });
}

function targetOf(statement: string): string | null {
  const tokens = firstTokens(statement, 5);
  const [verb, second] = tokens.map(folded);
  if (verb !== "replace" && !EVENTS.includes(verb!)) return null;
  // UPDATE OR IGNORE name, INSERT INTO name, DELETE FROM name
  return unquoted(tokens[(verb === "update" ? 1 : 2) + (second === "or" ? 2 : 0)]!);
}
