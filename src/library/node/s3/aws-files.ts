// Parses ~/.aws/config and ~/.aws/credentials. Rule: a file means what it means to the AWS CLI, and what the CLI cannot
// parse is refused, because a setting that is skipped could send a backup to another store.
import { StoreError } from "./store-error.js";

/** A key that is indented below one without a value has both names, as in `s3.endpoint_url`. */
export type Values = Readonly<Record<string, string | undefined>>;

interface Entry {
  readonly indent: number;
  readonly lineNumber: number;
  readonly value: string;
  /** The lines below it that are indented further. */
  readonly below: string[];
}

/** The settings in a section with this heading apply to all others. */
const INHERITED = "DEFAULT";

/** By heading, in the order of the file. Errors name a line but do not quote it, because it may have a secret. */
export function sectionsOf(text: string, path: string): Map<string, Values> {
  const refuse = (lineNumber: number, problem: string): never => {
    throw new StoreError(`line ${lineNumber} of ${path} ${problem}; correct it`);
  };
  const sections = new Map<string, Map<string, Entry>>();
  let section: Map<string, Entry> | undefined;
  let last: Entry | undefined;
  for (const [index, whole] of text.split(/\r\n|\r|\n/).entries()) {
    const lineNumber = index + 1;
    const line = whole.trim();
    if (line === "" || /^[#;]/.test(line)) continue;
    const indent = whole.search(/\S/);
    if (last !== undefined && indent > last.indent) {
      last.below.push(line);
      continue;
    }
    const heading = /^\[(.+)\]/.exec(line)?.[1];
    if (heading !== undefined) {
      if (sections.has(heading) && heading !== INHERITED) refuse(lineNumber, "repeats a heading");
      section = sections.get(heading) ?? new Map();
      sections.set(heading, section);
      last = undefined;
      continue;
    }
    const [, name, value = ""] = /^([^=:]+?)\s*[=:]\s*(.*)$/.exec(line) ?? [];
    if (name === undefined) return refuse(lineNumber, "is neither a heading nor a setting");
    if (section === undefined) return refuse(lineNumber, "comes before the first heading");
    if (section.has(name.toLowerCase())) refuse(lineNumber, "repeats a setting");
    last = { indent, lineNumber, value, below: [] };
    section.set(name.toLowerCase(), last);
  }

  const inherited = sections.get(INHERITED) ?? [];
  sections.delete(INHERITED);
  const valuesOf = (entries: ReadonlyMap<string, Entry>): Values => {
    const values: Record<string, string> = {};
    for (const [name, { lineNumber, value, below }] of entries) {
      values[name] = withoutComment(value);
      if (value !== "" && below.length > 0) values[name] = [value, ...below].join("\n");
      for (const line of value === "" ? below : []) {
        const [, inner, innerValue = ""] = /^(.*?)\s*=\s*(.*)$/.exec(line) ?? [];
        if (inner === undefined) refuse(lineNumber, "has a line below it that is not a setting");
        values[`${name}.${inner}`] = withoutComment(innerValue);
      }
    }
    return values;
  };
  return new Map(
    [...sections].map(([heading, entries]) => [heading, valuesOf(new Map([...inherited, ...entries]))]),
  );
}

/** The CLI takes a comment for a part of the value, and then fails. Earlier releases of ours have accepted it. */
function withoutComment(value: string): string {
  return value.replace(/\s+[#;].*/, "");
}

/** The last section of the config file with a heading such as `profile "my store"`. */
export function sectionNamed(
  sections: ReadonlyMap<string, Values>,
  kind: "profile" | "services",
  name: string,
): Values | undefined {
  const isIt = (heading: string): boolean => {
    if (heading === "default") return kind === "profile" && name === "default";
    const words = wordsOf(heading);
    return heading.startsWith(kind) && words.length === 2 && words[1] === name;
  };
  return [...sections].findLast(([heading]) => isIt(heading))?.[1];
}

const PIECE = /'([^']*)'|"((?:[^"\\]|\\.)*)"|\\(.)|([^\s'"\\]+)/g;
const WORD = new RegExp(`(?:${PIECE.source})+`, "g");

/** Splits as a shell does. There are no words if a quote is left open. */
function wordsOf(heading: string): string[] {
  if (heading.replace(WORD, "").trim() !== "") return [];
  return (heading.match(WORD) ?? []).map((word) =>
    word.replace(
      PIECE,
      (_, single?: string, double?: string, escaped?: string, plain = "") =>
        single ?? double?.replace(/\\(["\\])/g, "$1") ?? escaped ?? plain,
    ),
  );
}
