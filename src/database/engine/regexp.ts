// Translates the patterns of libSQL's REGEXP, which is SQLite's extension of that name, into those of JavaScript.
// What only JavaScript has is refused, so that a schema also works on a libSQL file.

const ESCAPE = String.raw`\\(?:u[\da-fA-F]{4}|x[\da-fA-F]{2}|.?)`;
/** A `]` at the start of a set belongs to it. */
const PART = new RegExp(String.raw`${ESCAPE}|\[\^?\]?(?:\\.|[^\\\]])*\]|\{\d*,?\d*\}|\(\?|[\]}]`, "gsu");
const PART_OF_SET = new RegExp(String.raw`${ESCAPE}|\[:|\]`, "gsu");
const SAME_ESCAPE = /^\\(?:[ux].+|[fnrtv\\()*.+?[$^{|}\]])$/;
const TRANSLATIONS: Readonly<Record<string, string>> = {
  "\\s": "[\\t-\\r ]",
  "\\S": "[^\\t-\\r ]",
  "}": "\\}",
};

/** Throws a `SyntaxError`. */
export function compileRegexp(pattern: string): RegExp {
  return new RegExp(pattern.replace(PART, translatePart), "su");
}

function translatePart(part: string): string {
  if (part.startsWith("[")) return `[${part.slice(1, -1).replace(PART_OF_SET, translateCharacter)}]`;
  if (part.startsWith("{")) return part.replace("{,", "{0,");
  if (/^\\[bdDwW]$/.test(part)) return part;
  return TRANSLATIONS[part] ?? translateCharacter(part);
}

function translateCharacter(part: string): string {
  if (part === "]") return "\\]";
  if (part === "\\a") return "\\x07";
  if (SAME_ESCAPE.test(part)) return part;
  throw new SyntaxError(`REGEXP does not support ${part} at this position`);
}
