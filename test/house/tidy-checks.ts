// The house rules as functions that return findings for sources. `tidy.test.ts` shows each one failing, then runs all
// on the project.
import { posix } from "node:path";
import { GENERATED, type Layout, MAX_COLUMNS, MAX_TEXT_COLUMNS } from "./layers.js";
import { afterBrackets, codeOf, elementsAt, importsOf, lineAt, type SourceFile } from "./source-text.js";

/** `path:line: what is wrong`. */
export type Finding = string;

const IS_TEST = /^(?:test|bench|scripts|tools|bin)\/|\.test\.ts$/;
/** Test suites that other tests run. They use the test runner, and no program uses them. */
const IS_SUITE = /-contract\.ts$|\/contract\.ts$/;

const isProduct = (path: string): boolean => path.startsWith("src/") && !IS_TEST.test(path);
/** Used only by tests and not part of the package, though it is next to the source that it belongs to. */
const isForTests = (path: string): boolean => path.endsWith("-for-tests.ts");
const isGenerated = (path: string): boolean => GENERATED.test(path);

const isIn = (path: string, folder: string): boolean => path === folder || path.startsWith(`${folder}/`);
/** The programs that start the simulator and the explorer, in folders that are otherwise pure. */
const COMMAND_LINES = /^verify\/(?:sim\/cli\/|explore\/main\.ts$)/;
const isPure = (path: string, { pure }: Layout): boolean =>
  pure.some((folder) => isIn(path, folder)) && !COMMAND_LINES.test(path);

/** The source `src/.../x.ts` to which `./x.js` in `path` refers. */
function resolveImport(path: string, from: string): string {
  return posix.join(posix.dirname(path), from).replace(/\.js$/, ".ts");
}

function packageOf(from: string): string {
  return from
    .split("/")
    .slice(0, from.startsWith("@") ? 2 : 1)
    .join("/");
}

/** Tests may import anything. */
export function checkImports(files: readonly SourceFile[], layout: Layout): Finding[] {
  const findings: Finding[] = [];
  for (const { path, text } of files) {
    if (path.endsWith(".test.ts") || isForTests(path)) continue;
    for (const [folder, order] of Object.entries(layout.order)) {
      const part = partOf(path, folder);
      const isEntrance = path === `${folder}/${part}` && folder !== "src";
      if (part !== null && !isEntrance && !order.includes(part))
        findings.push(`${path}:1: test/house/layers.ts has no place for ${folder}/${part}`);
    }
    for (const [folder, ranks] of Object.entries(layout.ranks)) {
      if (isIn(path, folder) && rankOf(path, folder, ranks) < 0)
        findings.push(`${path}:1: test/house/layers.ts has no rank for this file`);
    }
    for (const { line, from } of importsOf(text)) {
      const wrong = from.startsWith(".") ? wrongFile(path, from, layout) : wrongPackage(path, from, layout);
      if (wrong !== null) findings.push(`${path}:${line}: ${wrong}`);
    }
  }
  return findings;
}

/** The file or folder directly in `folder` that contains `path`. */
function partOf(path: string, folder: string): string | null {
  return path.startsWith(`${folder}/`) ? path.slice(folder.length + 1).split("/")[0]! : null;
}

/** The index of the first rank with a pattern that fits `path`; -1 if there is none. */
function rankOf(path: string, folder: string, ranks: Layout["ranks"][string]): number {
  const fits = (pattern: string): boolean =>
    new RegExp(`^${folder}/${pattern.replaceAll(".", "\\.").replaceAll("*", "[^/]*")}(?:/|$)`).test(path);
  return ranks.findIndex((patterns) => patterns.some(fits));
}

function wrongFile(path: string, from: string, layout: Layout): string | null {
  if (!from.endsWith(".js")) return `import of ${from} does not end in .js`;
  const target = resolveImport(path, from);
  const legacy = /^.*\/legacy(?=\/)/.exec(target)?.[0];
  if (legacy !== undefined && !isIn(path, legacy) && layout.legacy?.[legacy]?.includes(path) !== true)
    return `only the assembly may import ${legacy}`;
  for (const [folder, allowed] of Object.entries(layout.imports)) {
    if (isIn(path, folder) && ![folder, ...allowed].some((other) => isIn(target, other)))
      return `${folder} may not import ${target}`;
  }
  for (const [folder, order] of Object.entries(layout.order)) {
    const own = partOf(path, folder);
    const other = partOf(target, folder);
    if (own !== null && other !== null && order.indexOf(other) < order.indexOf(own))
      return `${folder}/${own} may not import ${other}, which is above it`;
  }
  for (const [folder, ranks] of Object.entries(layout.ranks)) {
    if (isIn(target, folder) && rankOf(target, folder, ranks) < rankOf(path, folder, ranks))
      return `may not import ${target}, which has a higher rank`;
  }
  return isPure(path, layout) && !isPure(target, layout) ? `is pure and may not import ${target}` : null;
}

function wrongPackage(path: string, from: string, layout: Layout): string | null {
  if (from.startsWith("node:")) {
    const runsTests = IS_SUITE.test(path) && (from === "node:test" || from === "node:assert/strict");
    return isPure(path, layout) && !runsTests ? `is pure and may not import ${from}` : null;
  }
  const folders = [layout.packages[packageOf(from)] ?? []].flat();
  if (!isProduct(path) || folders.some((folder) => isIn(path, folder))) return null;
  return `may not import the package ${packageOf(from)}`;
}

/** Each cycle once, as a list of files. */
export function checkCycles(files: readonly SourceFile[]): Finding[] {
  const targets = new Map<string, string[]>();
  for (const { path, text } of files) {
    const own = importsOf(text).filter(({ from }) => from.startsWith("."));
    targets.set(
      path,
      own.map(({ from }) => resolveImport(path, from)),
    );
  }
  const findings: Finding[] = [];
  const done = new Set<string>();
  const trail: string[] = [];
  const visit = (path: string): void => {
    const at = trail.indexOf(path);
    if (at >= 0) findings.push(`${path}:1: import cycle: ${[...trail.slice(at), path].join(" > ")}`);
    if (at >= 0 || done.has(path)) return;
    trail.push(path);
    for (const target of targets.get(path) ?? []) visit(target);
    trail.pop();
    done.add(path);
  };
  for (const path of targets.keys()) visit(path);
  return findings;
}

const PLATFORM = [
  "Date|performance|setTimeout|setInterval|setImmediate|queueMicrotask|Math\\.random|crypto",
  "Buffer|TextEncoder|TextDecoder|process|console|globalThis",
].join("|");
/** But not a property with that name, whether it is read (`x.process`) or declared (`process:`). */
const IMPURE = new RegExp(`(?<![.\\w#])(?:${PLATFORM})\\b(?!\\??:)`, "g");
const WAITING = /\b(?:async|await|Promise)\b/g;

/** Pure folders do not use the platform, and nothing in `src/paxos/` waits. */
export function checkPurity(
  files: readonly SourceFile[],
  layout: Layout,
  uses: Readonly<Record<string, string>>,
): Finding[] {
  const findings: Finding[] = [];
  for (const { path, text } of files) {
    if (path.endsWith(".test.ts") || isGenerated(path) || !isPure(path, layout)) continue;
    findings.push(
      ...matches(path, text, IMPURE, (word) =>
        Object.hasOwn(uses, `${path} ${word}`) ? null : `${word} in a pure folder`,
      ),
    );
    if (isIn(path, "src/paxos")) {
      findings.push(...matches(path, text, WAITING, (word) => `${word}: nothing waits in src/paxos/`));
    }
  }
  return findings;
}

/** These have a process or a page to themselves, or provide the real timers. */
const WITH_OWN_GLOBALS = ["src/cli", "src/server", "src/playground", "src/status-page", "src/runtime"];
const TIMER = "(?:set|clear)(?:Timeout|Interval|Immediate)|queueMicrotask|performance";
const REPLACEABLE = new RegExp(
  `(?<![.\\w#])(?:(?:globalThis\\.)?(?:${TIMER})|process\\.(?:nextTick|hrtime)|extends (?:Response|Request|Headers)|fetch(?=\\())\\b`,
  "g",
);

/** What runs in the application's process relies on no global that its framework replaces, or its tests fake. */
export function checkGlobals(files: readonly SourceFile[]): Finding[] {
  return files.flatMap(({ path, text }) => {
    const isEmbedded = isProduct(path) && !WITH_OWN_GLOBALS.some((folder) => isIn(path, folder));
    if (!isEmbedded || isForTests(path) || IS_SUITE.test(path)) return [];
    const real: string[] =
      /import \{([^}]*)\} from "[./]*runtime\/timers\.js"/.exec(text)?.[1]?.match(/\w+/g) ?? [];
    const say = (word: string): string => `the application may replace ${word}: see src/runtime/timers.ts`;
    return [
      ...matches(path, text, REPLACEABLE, (word) => (real.includes(word) ? null : say(word))),
      ...importsOf(text)
        .filter(({ from }) => from.startsWith("node:timers"))
        .map(({ line, from }) => `${path}:${line}: ${say(from)}`),
    ];
  });
}

/** Returns a finding for every match for which `say` returns a text. */
function matches(
  path: string,
  text: string,
  pattern: RegExp,
  say: (word: string) => string | null,
): Finding[] {
  const code = codeOf(text);
  const findings: Finding[] = [];
  for (const match of code.matchAll(pattern)) {
    const said = say(match[0].replace(/\s+/g, " "));
    if (said !== null) findings.push(`${path}:${lineAt(code, match.index)}: ${said}`);
  }
  return findings;
}

/** These stand in for the log. */
const OTHER_LOGS = [
  "src/paxos/teaching/memory-log.ts",
  "src/paxos/teaching/host.ts",
  "verify/explore/proof.ts",
];

/** Proofs of a sync are created only in `src/library/wal/`, and where something else stands in for the log. */
export function checkProofs(files: readonly SourceFile[]): Finding[] {
  return files
    .filter(({ path }) => !isIn(path, "src/library/wal") && !OTHER_LOGS.includes(path))
    .flatMap(({ path, text }) =>
      matches(path, text, /\bas\s+Synced\b/g, (word) => `\`${word}\` outside the log`),
    );
}

export function checkColumns(files: readonly SourceFile[]): Finding[] {
  const findings: Finding[] = [];
  for (const { path, text } of files) {
    if (isGenerated(path)) continue;
    const code = codeOf(text).split("\n");
    for (const [index, line] of text.split("\n").entries()) {
      if (line.length > columnLimit(line, code[index]!))
        findings.push(`${path}:${index + 1}: ${line.length} columns`);
    }
  }
  return findings;
}

/** Lines may be longer if a string takes up most of them. */
function columnLimit(line: string, code: string): number {
  const isCode = code.trim() !== "";
  return isCode && code.replace(/ {2,}/g, " ").length < line.length - 2 ? MAX_TEXT_COLUMNS : MAX_COLUMNS;
}

/** Finds the tricks that only save lines: `...{ a, b }` in an object, and `[a, b] = [x, y]` unless it is a swap. */
export function checkLineSaving(files: readonly SourceFile[]): Finding[] {
  const findings: Finding[] = [];
  for (const { path, text } of files) {
    if (isGenerated(path)) continue;
    const code = codeOf(text);
    for (const at of spreadLiterals(code)) {
      findings.push(`${path}:${lineAt(code, at)}: spreads an object literal: list its properties`);
    }
    for (const at of pairedAssignments(text, code)) {
      findings.push(`${path}:${lineAt(code, at)}: unpacks an array literal: give each variable a statement`);
    }
  }
  return findings;
}

/** Where an object literal is spread whole, unlike in `...{ a, b }[key]`. */
function spreadLiterals(code: string): number[] {
  return [...code.matchAll(/\.\.\.\(?(?=\{)/g)]
    .map((match) => match.index + match[0].length)
    .filter((at) => /^\s*(?:[,}]|as const\))/.test(code.slice(afterBrackets(code, at))));
}

/** What stands before the bracket of a pattern, but not before that of an index or a type. */
const BEFORE_PATTERN = /(?:\b(?:const|let|var|else) |\) |(?:^|[;{}(])\s*)(?=\[[^\]])/g;
/** From the end of a pattern, past its type if it has one, to an array literal. */
const UP_TO_LITERAL = /^(?::(?:=>|[^=;])*)?\s*=\s*(?=\[)/;

/** Where a pattern takes apart an array that is written out only for that purpose. */
function pairedAssignments(text: string, code: string): number[] {
  const found: number[] = [];
  for (const match of code.matchAll(BEFORE_PATTERN)) {
    const pattern = match.index + match[0].length;
    const afterPattern = afterBrackets(code, pattern);
    const between = UP_TO_LITERAL.exec(code.slice(afterPattern));
    if (between === null) continue;
    const literal = afterPattern + between[0].length;
    const isWhole = /^\s*(?:[;,)]|as\b)/.test(code.slice(afterBrackets(code, literal)));
    const values = elementsAt(text, code, literal);
    const isWrittenOut = isWhole && !values.some((value) => value.startsWith("..."));
    if (isWrittenOut && !isSwap(elementsAt(text, code, pattern), values)) found.push(pattern);
  }
  return found;
}

function isSwap(targets: readonly string[], values: readonly string[]): boolean {
  const sorted = (elements: readonly string[]): string =>
    String(elements.map((element) => element.replace(/!$/, "")).sort());
  return sorted(targets) === sorted(values);
}

export function checkOpening(files: readonly SourceFile[]): Finding[] {
  return files
    .filter(({ path, text }) => !isGenerated(path) && !/^(?:#![^\n]*\n)?(?:\/\/|\/\*)/.test(text))
    .map(({ path }) => `${path}:1: does not open with a comment that says what it is`);
}

const KEBAB = /^[a-z0-9]+(?:-[a-z0-9]+)*(?:\.[a-z]+)*$/;
const EMPTY_NAMES = /(?:^|-)(?:utils?|helpers?|common|types|managers?|impl|misc)(?:-|\.|$)/;

export function checkNames(files: readonly SourceFile[]): Finding[] {
  const findings: Finding[] = [];
  for (const { path } of files) {
    if (isGenerated(path)) continue;
    for (const part of path.split("/")) {
      if (!KEBAB.test(part)) findings.push(`${path}:1: ${part} is not kebab-case`);
      if (EMPTY_NAMES.test(part)) findings.push(`${path}:1: ${part} does not say what it holds`);
    }
  }
  return findings;
}

const SKIPPED =
  /\b(?:test|it|describe|t)\.(?:skip|only|todo)\b|(?<![?.\w])(?:skip|only|todo)\s*:\s*(?!boolean|false)/g;
const SILENCED = /\bas\s+any\b/g;
const LEFT_OVER = /\b(?:TODO|FIXME|XXX|HACK)\b|@ts-(?:ignore|nocheck|expect-error)|biome-ignore/g;

/** Finds skipped tests, silenced checks and leftovers. `mayName` lists the files that must spell them out. */
export function checkLeftovers(files: readonly SourceFile[], mayName: readonly string[]): Finding[] {
  const findings: Finding[] = [];
  for (const { path, text } of files) {
    if (isGenerated(path)) continue;
    if (IS_TEST.test(path)) findings.push(...matches(path, text, SKIPPED, (word) => `skipped test: ${word}`));
    findings.push(...matches(path, text, SILENCED, (word) => `silenced check: ${word}`));
    if (mayName.includes(path)) continue;
    for (const match of text.matchAll(LEFT_OVER)) {
      findings.push(`${path}:${lineAt(text, match.index)}: left over: ${match[0]}`);
    }
  }
  return findings;
}

/** Every kind of message has a row in the table of docs/internals/protocol.md, and every row has a message. */
export function checkMessageTable(messages: string, protocol: string): Finding[] {
  const kinds = [...messages.matchAll(/readonly kind: "(\w+)"/g)].map((match) => match[1]!);
  const section = /## Messages\n([\s\S]*?)(?:\n## |$)/.exec(protocol)?.[1] ?? "";
  const rows = [...section.matchAll(/^\| `(\w+)/gm)].map((match) => match[1]!);
  return [
    ...kinds
      .filter((kind) => !rows.includes(kind))
      .map((kind) => `docs/internals/protocol.md: no row for ${kind}`),
    ...rows
      .filter((row) => !kinds.includes(row))
      .map((row) => `docs/internals/protocol.md: no message is named ${row}`),
  ];
}

/** A rule (A1, H2) or trap (F1; F13a is part of one) of docs/internals/, or a claim of docs/learning.md (S13). */
const CITED = /(?<![\w.#%/:'-])([ABCDEFGHLPRSTXY][1-9]\d?)[a-c]?(?!\w|\.\d|-\d)/g;
/** A reference to a section of a document that does not exist. */
const UNNAMED = /\bdesign \d[\d.]*|(?<=\((?:\w+, )*)2\.(?:[6-9]|10)(?=[,;)])/g;

/** Every rule or trap cited in a comment, a test name or a scenario is defined in `documents`. */
export function checkCitations(files: readonly SourceFile[], documents: string): Finding[] {
  const defined = new Set(
    [...documents.matchAll(/^### ([A-Z]\d+)$|<a id="([a-z]\d+)"><\/a>/gm)].map(([, heading, id]) =>
      (heading ?? id!).toUpperCase(),
    ),
  );
  const findings: Finding[] = [];
  for (const { path, text } of files) {
    if (isGenerated(path)) continue;
    const code = /\.[jt]s$/.test(path) ? codeOf(text) : "";
    const say = (index: number, what: string): void => {
      if ((code[index] ?? " ") === " ") findings.push(`${path}:${lineAt(text, index)}: ${what}`);
    };
    for (const match of text.matchAll(CITED)) {
      if (!defined.has(match[1]!)) {
        say(match.index, `cites ${match[1]}, which docs/internals/ does not define`);
      }
    }
    for (const match of text.matchAll(UNNAMED)) {
      say(match.index, `cites ${match[0]}: name the rule of docs/internals/protocol.md`);
    }
  }
  return findings;
}
