// Turns every form of parameter into a plain `?`, so that no driver's way to bind names or numbers has any effect.
import type { Parameters } from "../../../sql/queries/arguments.js";
import { SqlError } from "../../../sql/queries/sql-error.js";
import { type Statement, textOf } from "../../../sql/text/statements.js";
import type { Token } from "../../../sql/text/tokens.js";

/** As in SQLite. */
const MOST_PARAMETERS = 32_766;

/** `statement` is a part of `text`. */
export function withPlainParameters(
  text: string,
  statement: Statement,
): Parameters & { readonly sql: string } {
  const { tokens } = statement;
  const names: (string | null)[] = [];
  const indexes = new Map<string, number>();
  const uses: number[] = [];
  const changes = new Map<Token, string>();
  for (const [i, token] of tokens.entries()) {
    if (!"?:@$".includes(token.text[0]!)) continue;
    const next = tokens[i + 1];
    const pattern = token.text === "?" ? /^\d+$/ : /^[\w$\u0080-\uffff]/;
    const rest =
      token.text.length === 1 && next?.at === token.at + 1 && pattern.test(next.text) ? next : null;
    // The second half of a name such as `:$id` has been taken already.
    if (changes.has(token)) continue;
    // SQLite might take what follows for its name, and read the rest differently.
    if (rest === null && token.text.length === 1 && token.text !== "?")
      throw new SqlError("SQLITE_ERROR", `unrecognized token: ${token.text}`);
    const name = token.text + (rest?.text ?? "");
    const index =
      token.text === "?" && rest !== null ? Number(rest.text) - 1 : (indexes.get(name) ?? names.length);
    if (index < 0 || index >= MOST_PARAMETERS)
      throw new SqlError("SQLITE_ERROR", `variable number must be between ?1 and ?${MOST_PARAMETERS}`);
    while (names.length <= index) names.push(null);
    uses.push(index);
    if (name === "?") continue;
    names[index] ??= name;
    indexes.set(name, index);
    changes.set(token, "?");
    if (rest !== null) changes.set(rest, "");
  }
  return { sql: textOf(text, statement, changes), names, uses };
}
