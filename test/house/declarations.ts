// Reads the public API from the declaration files of the build.
import assert from "node:assert/strict";
import { dirname, join } from "node:path";
import { readText } from "../support/checkout.js";
import { codeOf } from "./source-text.js";

/** An overloaded function has several. */
export interface Declaration {
  /** The one above it, as plain text; may be empty. */
  readonly comment: string;
  readonly text: string;
}

const { exports } = JSON.parse(readText("package.json")) as { exports: Record<string, { types?: string }> };

/** What users can import, such as `synod/client`, with the file that declares it. */
export const ENTRY_POINTS: readonly { readonly name: string; readonly types: string }[] = Object.entries(
  exports,
).flatMap(([path, { types }]) => (types === undefined ? [] : { name: `synod${path.slice(1)}`, types }));

const DECLARATION =
  /^export (?:declare )?(?:abstract )?(?:class|interface|type|function|const|enum) ([\w$]+)/gm;
const REEXPORT = /^export (?:type )?(\*|\{[^}]*\}) from "(\.[^"]+)";/gm;

/** Everything exported by the declarations at `path`, directly or through other files, by name. */
export function surfaceOf(path: string): Map<string, readonly Declaration[]> {
  const text = readText(path);
  const surface = new Map<string, readonly Declaration[]>();
  for (const match of text.matchAll(DECLARATION)) {
    const comment = /\/\*\*((?:(?!\*\/)[\s\S])*)\*\/\n$/.exec(text.slice(0, match.index))?.[1] ?? "";
    const declaration = {
      comment: comment.replace(/^ \* ?/gm, "").trim(),
      text: declarationAt(text, match.index),
    };
    surface.set(match[1]!, [...(surface.get(match[1]!) ?? []), declaration]);
  }
  for (const [, names, from] of text.matchAll(REEXPORT)) {
    const source = surfaceOf(join(dirname(path), from!.replace(/\.js$/, ".d.ts")));
    for (const [name, alias] of names === "*" ? [...source.keys()].map((key) => [key, key]) : named(names!)) {
      const declaration = source.get(name!);
      assert.ok(declaration !== undefined, `${path} exports ${name} of ${from}, which does not declare it`);
      surface.set(alias!, declaration);
    }
  }
  return surface;
}

/** `{ a, type B as C }` as pairs of the original name and the new one. */
function named(list: string): string[][] {
  return list
    .slice(1, -1)
    .split(",")
    .map((name) => name.trim().replace(/^type /, ""))
    .filter((name) => name !== "")
    .map((name) => name.split(" as "))
    .map(([name, alias]) => [name!, alias ?? name!]);
}

/** The text from `start` to the closing brace or semicolon of the declaration, without private fields. */
function declarationAt(text: string, start: number): string {
  const code = codeOf(text);
  let depth = 0;
  let end = start;
  for (; end < code.length; end += 1) {
    const char = code[end]!;
    if ("{([".includes(char)) depth += 1;
    if ("})]".includes(char)) depth -= 1;
    if (depth === 0 && (char === ";" || (char === "}" && /^\s*\n(?!\s*&|\s*\|)/.test(code.slice(end + 1)))))
      break;
  }
  return text
    .slice(start, end + 1)
    .split("\n")
    .filter((line) => !/^\s*(?:#private|private [\w ]+);$/.test(line))
    .join("\n");
}
