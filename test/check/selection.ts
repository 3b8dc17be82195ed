// Which tests and searches a change can reach. In src/, a change counts for its whole layer, because threads and child
// processes load modules that nothing imports. From there it reaches the layers above, and every file that imports it.
import { posix } from "node:path";
import { isPartOfSearch, isSeeded, SEARCHES } from "../../verify/search/searches.js";
import { LAYOUT } from "../house/layers.js";
import type { SourceFile } from "../house/source-text.js";
import { suiteOf } from "../support/suites.js";

export interface Selection {
  /** The paths of their sources. */
  readonly tests: readonly string[];
  /** Their names in the table of searches. */
  readonly searches: readonly string[];
  /** Changed files of which we cannot tell what they reach. Any of them selects everything. */
  readonly unknown: readonly string[];
}

/** From the top down. */
const LAYERS: readonly string[] = LAYOUT.order.src!.map((name) => `src/${name}`);
/** It imports every search, but loads only the one that runs. */
const TABLE_OF_SEARCHES = "verify/search/searches.ts";

const isIn = (path: string, folder: string): boolean => path === folder || path.startsWith(`${folder}/`);
const isTest = (path: string): boolean => path.endsWith(".test.ts");
const isSlow = (path: string): boolean => ["large", "tools"].includes(suiteOf(path));
/** All of src/ is below these tests, and they take too long to run them for every change. */
const isEndToEnd = (path: string): boolean => isIn(path, "test/system");
const layerOf = (path: string): string | undefined => LAYERS.find((layer) => isIn(path, layer));

/** What `npm run check` runs without `--changed`. */
export function everything(sources: readonly SourceFile[]): Selection {
  const tests = sources.map(({ path }) => path).filter(isTest);
  return {
    tests: tests.filter((path) => !isSlow(path) && !isEndToEnd(path)),
    searches: [...SEARCHES.keys()],
    unknown: [],
  };
}

export function select(changed: readonly string[], sources: readonly SourceFile[]): Selection {
  const paths = sources.map(({ path }) => path);
  const users = usersOfFiles(sources);
  const isProduct = (path: string): boolean => !isTest(path) && layerOf(path) !== undefined;
  const layers = [...new Set(changed.filter(isProduct).map((path) => layerOf(path)!))];
  const others = changed.filter((path) => !isProduct(path));
  const inLayers = paths.filter((path) => layers.some((layer) => isIn(path, layer)));
  const fromOthers = reachedFrom(others, users);
  const reached = reachedFrom([...inLayers, ...others], users);
  // The runner imports parts of some searches, which the others never run. So it counts only for its own harnesses.
  const harnesses = others.filter((path) => searchesWith([path]).length === 0);
  const outsideRunner = [...reached].filter((path) => !isIn(path, "verify/search"));
  const searches = searchesWith([...changed, ...outsideRunner, ...reachedFrom(harnesses, users)]);
  const above = withLayersAbove(layers);

  const unknown = others.filter((path) => {
    if (path.endsWith(".md")) return false;
    // Tests find data, examples and settings in too many ways.
    if (!isTest(path) && !/^(test|verify|bench)\/.*\.ts$/.test(path)) return true;
    const files = [...reachedFrom([path], users)];
    return !files.some(isTest) && searchesWith(files).length === 0;
  });

  const isSelected = (path: string): boolean => {
    if (isSlow(path)) return changed.includes(path);
    if (isEndToEnd(path)) return fromOthers.has(path) || layers.some((layer) => isNamedAfter(path, layer));
    // These read every source and document.
    if (isIn(path, "test/house")) return changed.length > 0;
    return unknown.length > 0 || reached.has(path) || above.some((layer) => isIn(path, layer));
  };
  return {
    tests: paths.filter(isTest).filter(isSelected),
    searches: unknown.length > 0 ? [...SEARCHES.keys()] : searches,
    unknown,
  };
}

function isNamedAfter(test: string, layer: string): boolean {
  return test.includes(layer === "src/database" ? "sql" : posix.basename(layer));
}

function withLayersAbove(layers: readonly string[]): string[] {
  const found = [...layers];
  for (const layer of LAYERS.toReversed()) {
    if (LAYOUT.imports[layer]!.some((folder) => found.includes(layerOf(folder)!))) found.push(layer);
  }
  return found;
}

/** For each module or document, the sources that name it: to import it, to start it or to read it. */
function usersOfFiles(sources: readonly SourceFile[]): Map<string, string[]> {
  const users = new Map<string, string[]>();
  for (const { path, text } of sources) {
    if (path === TABLE_OF_SEARCHES) continue;
    const modules = text.match(/(?<=")[\w./-]+(?=\.[jt]s")/g) ?? [];
    const entries = text.match(/(?<= from "synod)[\w/]*(?=")/g) ?? [];
    const used = [
      ...modules.map((name) => `${posix.join(posix.dirname(path), name)}.ts`),
      ...entries.map((name) => `src${name}/index.ts`),
      ...(text.match(/(?<=")[\w/-]+\.md(?=")/g) ?? []),
    ];
    // These start the program `synod`.
    if (isTest(path) && /\b(PROGRAM|startSynod|RealCluster)\b/.test(text)) used.push("src/cli/main.ts");
    for (const file of used) users.set(file, [...(users.get(file) ?? []), path]);
  }
  return users;
}

function reachedFrom(paths: readonly string[], users: ReadonlyMap<string, readonly string[]>): Set<string> {
  const reached = new Set(paths);
  for (const path of reached) for (const user of users.get(path) ?? []) reached.add(user);
  return reached;
}

function searchesWith(paths: readonly string[]): string[] {
  return [...SEARCHES]
    .filter(([name, search]) => {
      if (!("program" in search)) return isSeeded(name) && paths.some((path) => isPartOfSearch(name, path));
      const folder = posix.join(posix.dirname(TABLE_OF_SEARCHES), posix.dirname(search.program));
      return paths.some((path) => path === TABLE_OF_SEARCHES || (isIn(path, folder) && !isTest(path)));
    })
    .map(([name]) => name);
}
