// Reads TypeScript just well enough for `tidy.test.ts`: blanks out comments and strings, and finds imports. Blanked
// text keeps all lines and columns, so that a finding can give its position.

export interface SourceFile {
  /** Relative to the root of the project, with slashes. */
  readonly path: string;
  readonly text: string;
}

export interface Import {
  readonly line: number;
  readonly from: string;
}

const REGEXP_MAY_FOLLOW = /(?:^|[(,=:[!&|?{};+\n>]|\breturn|\bcase|\bof)\s*$/;

/** The length of the string, regular expression or comment that starts at `at`; 0: none does. */
function literalLength(text: string, at: number): number {
  const two = text.slice(at, at + 2);
  if (two === "//") return endOf(text, "\n", at) - at;
  if (two === "/*") return endOf(text, "*/", at + 2) + 2 - at;
  const first = text[at];
  if (first === '"' || first === "'") return closing(text, at, first);
  if (first === "/" && REGEXP_MAY_FOLLOW.test(text.slice(Math.max(0, at - 40), at))) return regexp(text, at);
  return 0;
}

function endOf(text: string, mark: string, from: number): number {
  const at = text.indexOf(mark, from);
  return at < 0 ? text.length : at;
}

function closing(text: string, at: number, quote: string): number {
  let i = at + 1;
  while (i < text.length && text[i] !== quote && text[i] !== "\n") i += text[i] === "\\" ? 2 : 1;
  return Math.min(i + 1, text.length) - at;
}

function regexp(text: string, at: number): number {
  let inClass = false;
  for (let i = at + 1; i < text.length && text[i] !== "\n"; i += 1) {
    if (text[i] === "\\") i += 1;
    else if (text[i] === "[") inClass = true;
    else if (text[i] === "]") inClass = false;
    else if (text[i] === "/" && !inClass) return i + 1 - at;
  }
  return 0;
}

const blanked = (text: string): string => text.replace(/[^\n]/g, " ");

/** Most checks need the code of every file. */
const codeByText = new Map<string, string>();

/** Only the code: comments, strings and regular expressions become spaces; `${...}` in a template stays. */
export function codeOf(text: string): string {
  if (!codeByText.has(text)) codeByText.set(text, blankLiterals(text));
  return codeByText.get(text)!;
}

function blankLiterals(text: string): string {
  let code = "";
  let at = 0;
  /** For each template expression, the number of braces opened within it; empty: not in a template. */
  const depths: number[] = [];
  const skipTemplateText = (): void => {
    const start = at;
    while (at < text.length) {
      if (text[at] === "\\") at += 2;
      else if (text[at] === "`") {
        at += 1;
        break;
      } else if (text.startsWith("${", at)) {
        depths.push(0);
        at += 2;
        break;
      } else at += 1;
    }
    code += blanked(text.slice(start, at));
  };
  while (at < text.length) {
    const length = literalLength(text, at);
    if (length > 0) {
      code += blanked(text.slice(at, at + length));
      at += length;
      continue;
    }
    const char = text[at]!;
    at += 1;
    const depth = depths.at(-1);
    if (char === "`") {
      code += " ";
      skipTemplateText();
    } else if (char === "}" && depth === 0) {
      depths.pop();
      code += " ";
      skipTemplateText();
    } else {
      if (depth !== undefined && char === "{") depths[depths.length - 1] = depth + 1;
      if (depth !== undefined && char === "}") depths[depths.length - 1] = depth - 1;
      code += char;
    }
  }
  return code;
}

/** The index just after the bracket that closes the one at `at`. `code` comes from `codeOf`. */
export function afterBrackets(code: string, at: number): number {
  let depth = 0;
  for (let i = at; i < code.length; i += 1) {
    if ("([{".includes(code[i]!)) depth += 1;
    else if (")]}".includes(code[i]!)) depth -= 1;
    if (depth === 0) return i + 1;
  }
  return code.length;
}

/** The elements of the array or pattern that opens at `at`, as `text` has them. `code` is `codeOf(text)`. */
export function elementsAt(text: string, code: string, at: number): string[] {
  const end = afterBrackets(code, at) - 1;
  const elements: string[] = [];
  let start = at + 1;
  let i = start;
  while (i < end) {
    if (code[i] === ",") {
      elements.push(text.slice(start, i).trim());
      start = i + 1;
    }
    i = "([{".includes(code[i]!) ? afterBrackets(code, i) : i + 1;
  }
  const last = text.slice(start, end).trim();
  return last === "" ? elements : [...elements, last];
}

export function lineAt(text: string, index: number): number {
  return text.slice(0, index).split("\n").length;
}

/** All modules named by `import`, `export ... from` and `import(...)`, but not those inside strings. */
export function importsOf(text: string): Import[] {
  const code = codeOf(text);
  const found: Import[] = [];
  for (const match of text.matchAll(/(?<!\.)\b(from|import)\s*\(?\s*"([^"\n]+)"/g)) {
    if (!code.startsWith(match[1]!, match.index)) continue;
    found.push({ line: lineAt(text, match.index), from: match[2]! });
  }
  return found;
}
