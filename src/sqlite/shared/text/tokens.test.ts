// Stored checksums and the replay of old logs depend on how SQL is cut, also where it is odd or wrong.
import assert from "node:assert/strict";
import { test } from "node:test";
import { tokensIn } from "../../../sql/text/tokens.js";
import { termsIn } from "./terms.js";

/** With this pattern, Synod 0.5.0 has decided which statements of a command to refuse. */
const RELEASED_TERM =
  /--[^\n]*|\/\*[\s\S]*?(?:\*\/|$)|'[^']*'|"[^"]*"|`[^`]*`|\[[^\]]*\]|\?\d*|[:@$]?(?!\ufeff)[\w\u0080-\uffff][\w$\u0080-\uffff]*|[;()]/g;
const PIECES = [..."a1'\"`[]?:@$;(. \n\ufeff\u2028", "''", "--", "/*", "*/"];

function* textsOf(pieces: number): Iterable<string> {
  if (pieces === 0) yield "";
  else for (const start of textsOf(pieces - 1)) for (const piece of PIECES) yield start + piece;
}

test("every text of four pieces has the terms that it had in 0.5.0", () => {
  for (const sql of textsOf(4)) {
    const released = (sql.match(RELEASED_TERM) ?? []).filter((term) => !/^(?:--|\/\*)/.test(term));
    assert.equal(
      termsIn(sql)
        .map(({ text }) => text)
        .join("|"),
      released.join("|"),
      sql,
    );
  }
});

test("the tokens of which checksums are made", () => {
  const tokens = tokensIn("\ufeffa.b>='it''s' /* no */ `x``y` [z] ?1 :n $m -- no\n 'open");
  assert.equal(tokens.map(({ text }) => text).join(" "), "a . b > = 'it''s' `x` `y` [z] ? 1 : n $m ' open");
});
