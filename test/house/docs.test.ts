// Compares the documentation with what it describes: links, commands, and the tables of layers and dependencies.
// `package.test.ts` runs the TypeScript examples.

import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { dirname, join, sep } from "node:path";
import { test } from "node:test";
import { TOURS } from "../../src/playground/model/tours/all.js";
import { ROOT, readText } from "../support/checkout.js";
import { blocksOf } from "../support/document-examples.js";
import { LAYOUT } from "./layers.js";

const DOCUMENTS = [
  "README.md",
  "CONTRIBUTING.md",
  "CHANGELOG.md",
  "examples/README.md",
  "SECURITY.md",
  "src/paxos/README.md",
  ...readdirSync(join(ROOT, "docs"), { recursive: true, encoding: "utf8" })
    .filter((name) => name.endsWith(".md"))
    .map((name) => `docs/${name.replaceAll(sep, "/")}`),
];
const manifest = JSON.parse(readText("package.json")) as {
  scripts: Record<string, string>;
  dependencies: Record<string, string>;
};

/** The cells of all table rows in a document, without backquotes. */
function rowsOf(text: string): string[][] {
  return text
    .split("\n")
    .filter((line) => line.startsWith("|"))
    .map((line) => line.slice(1, -1).split("|"))
    .map((cells) => cells.map((cell) => cell.trim().replaceAll("`", "")));
}

test("every link to a file leads somewhere", () => {
  for (const document of DOCUMENTS) {
    for (const match of readText(document).matchAll(/\]\((?!https?:)([^)#]+)/g)) {
      assert.ok(existsSync(join(ROOT, dirname(document), match[1]!)), `${document} links to ${match[1]}`);
    }
  }
});

/** The places to which a link into `text` can lead: headings, as GitHub names them, and anchors. */
function placesOf(text: string): Set<string> {
  const headings = [...text.matchAll(/^#+ (.*)$/gm)].map(([, heading]) =>
    heading!
      .toLowerCase()
      .replace(/[^\w\s-]/g, "")
      .replaceAll(" ", "-"),
  );
  const numbered = headings.map((heading, i) => {
    const before = headings.slice(0, i).filter((other) => other === heading).length;
    return before === 0 ? heading : `${heading}-${before}`;
  });
  return new Set([...numbered, ...[...text.matchAll(/<a id="([\w-]+)">/g)].map(([, id]) => id!)]);
}

test("every link to a section of a document leads there", () => {
  const places = new Map<string, Set<string>>();
  for (const document of DOCUMENTS) {
    for (const [, path, place] of readText(document).matchAll(/\]\((?!https?:)([^)#]*)#([^)]+)\)/g)) {
      const target = path === "" ? document : join(dirname(document), path!);
      if (!places.has(target)) places.set(target, placesOf(readText(target)));
      assert.ok(places.get(target)!.has(place!), `${document} links to ${path}#${place}`);
    }
  }
});

test("every path that is mentioned exists", () => {
  for (const document of DOCUMENTS) {
    for (const match of readText(document).matchAll(
      /`((?:src|test|verify|scripts|docs|bin|bench|tools|deploy)\/[\w./-]*)`/g,
    )) {
      assert.ok(existsSync(join(ROOT, match[1]!)), `${document} names ${match[1]}`);
    }
  }
});

test("every npm script that is mentioned exists", () => {
  for (const document of DOCUMENTS) {
    for (const match of readText(document).matchAll(/npm run ([\w:-]+)|npm (test|start)\b/g)) {
      assert.ok(manifest.scripts[match[1] ?? match[2]!], `${document} names ${match[0]}`);
    }
  }
});

test("every check that verification.md names for an invariant exists in the simulator", () => {
  const folder = join(ROOT, "verify/sim");
  const sources = readdirSync(folder, { recursive: true, encoding: "utf8" }).filter(
    (name) => name.endsWith(".ts") && !name.endsWith(".test.ts"),
  );
  const code = sources.map((name) => readFileSync(join(folder, name), "utf8")).join("\n");
  const [, table] = readText("docs/internals/verification.md").split("| invariant | checked by |");
  const names = [...table!.split("\n\n")[0]!.matchAll(/`(\w+)/g)].map((match) => match[1]!);
  assert.ok(names.length > 30);
  for (const name of names) assert.match(code, new RegExp(`["\`(\\s]${name}["\`:(]`), `no check ${name}`);
});

test("the messages that docs/etcd-server/reference.md explains are those of the code", () => {
  const sources = readdirSync(join(ROOT, "src"), { recursive: true, encoding: "utf8" })
    .filter((name) => name.endsWith(".ts") && !name.endsWith(".test.ts"))
    // Long texts are put together of several literals.
    .map((name) => readFileSync(join(ROOT, "src", name), "utf8").replace(/["`] \+\s+["`]/g, ""))
    // The page has the server's wording.
    .map((source) => source.replace(/\$\{REPLICA\}/g, "member"));
  const [, table] = readText("docs/etcd-server/reference.md").split("| message | cause | what to do |");
  const rows = table!.split("\n\n")[0]!.split("\n").slice(2);
  const messages = rows.flatMap((row) =>
    [...row.split(" | ")[0]!.matchAll(/`([^`]+)`/g)].map(([, text]) => text!),
  );
  assert.ok(messages.length > 10);
  for (const message of messages) {
    const parts = message.split("...");
    assert.ok(
      sources.some((source) => parts.every((part) => source.includes(part))),
      `no source has the message "${message}"`,
    );
  }
});

test("docs/internals/architecture.md has the layout of test/house/layers.ts", () => {
  const rows = rowsOf(readText("docs/internals/architecture.md"));
  const rowOf = (name: string) => rows.find(([first]) => first === name);
  for (const product of LAYOUT.order.src!) {
    const allowed = LAYOUT.imports[`src/${product}`]!.map((path) => path.slice("src/".length));
    assert.equal(rowOf(product)?.[2], allowed.join(", ") || "-", product);
  }
  const parts = rows.map(([first]) => first!).filter((first) => first.includes("/"));
  for (const product of LAYOUT.order.src!) {
    const listed = parts.filter((part) => part.startsWith(`${product}/`));
    const ranked = LAYOUT.order[`src/${product}`] ?? LAYOUT.ranks[`src/${product}`]?.flat() ?? [];
    const folders = ranked.filter((part) => !part.endsWith(".ts"));
    assert.deepEqual(
      listed,
      folders.map((part) => `${product}/${part}`),
    );
    for (const part of listed) {
      const isPure = LAYOUT.pure.some((folder) => `src/${part}/`.startsWith(`${folder}/`));
      assert.equal(rowOf(part)![2], isPure ? "yes" : "no", part);
    }
  }
});

test("the picture of architecture.md has a path for each import of layers.ts, and no other arrow", () => {
  const [picture] = blocksOf("docs/internals/architecture.md", "mermaid");
  const arrows = [...picture!.matchAll(/^ +(.+) --> (.+)$/gm)].flatMap(([, sources, targets]) =>
    sources!.split(" & ").flatMap((from) => targets!.split(" & ").map((to) => ({ from, to }))),
  );
  const importsOf = (folder: string) => LAYOUT.imports[`src/${folder}`]!.map((path) => path.split("/")[1]!);
  const reaches = (start: string, end: string): boolean =>
    arrows.some(({ from, to }) => from === start && (to === end || reaches(to, end)));
  for (const { from, to } of arrows) assert.ok(importsOf(from).includes(to), `${from} may not import ${to}`);
  for (const from of LAYOUT.order.src!.filter((name) => !name.endsWith(".ts"))) {
    for (const to of importsOf(from)) assert.ok(reaches(from, to), `no path from ${from} to ${to}`);
  }
});

test("architecture.md gives a licence and a reason for each dependency, and the folder that uses it", () => {
  const rows = rowsOf(readText("docs/internals/architecture.md"));
  for (const [name, folders] of Object.entries(LAYOUT.packages)) {
    const row = rows.find(([first]) => first === name);
    assert.ok(row, `no row for ${name}`);
    const installed = JSON.parse(readText(`node_modules/${name}/package.json`)) as { license: string };
    assert.equal(row[2], installed.license.replace(/[()]/g, "").replace(" AND ", " and "), name);
    assert.equal(
      row[1],
      [folders]
        .flat()
        .map((folder) => `${folder.slice("src/".length)}/`)
        .join(", "),
      name,
    );
  }
});

test("docs/library/reference.md has every error of the library with its code", () => {
  const rows = rowsOf(readText("docs/library/reference.md"));
  const surface = readText("test/golden/surface.txt");
  const classes = [
    ...surface.matchAll(/class (\w+) extends Error \{[^}]*?readonly code(?: = "(\w+)"|: string);/g),
  ];
  assert.ok(classes.length >= 9);
  for (const [, name, code] of classes) {
    const row = rows.find(([first]) => first === name);
    assert.ok(row, `no row for ${name}`);
    if (code !== undefined) assert.equal(row[1], code);
  }
});

test("docs/etcd-server/client.md has every error of the client with its code", () => {
  const rows = rowsOf(readText("docs/etcd-server/client.md"));
  const surface = readText("test/golden/surface-client.txt");
  const classes = [
    ...surface.matchAll(/class (\w+) extends (?:ClientError|Refused) \{[^}]*?readonly code(?: = "(\w+)")?/g),
  ];
  assert.ok(classes.length >= 14);
  for (const [, name, code = "REFUSED"] of classes) {
    assert.equal(rows.find(([first]) => first === name)?.[1], code, name);
  }
});

test("src/paxos/README.md has a line for each extension, and each step in its order of reading", () => {
  const text = readText("src/paxos/README.md");
  const linked = (pattern: RegExp) => [...text.matchAll(pattern)].map(([, name]) => name).sort();
  const namesIn = (folder: string) => readdirSync(join(ROOT, "src/paxos", folder)).sort();
  assert.deepEqual(linked(/^\| \[([\w-]+)\]\(extensions\/\1\//gm), namesIn("extensions"));
  assert.deepEqual(linked(/^\| \d \| \[steps\/([\w.-]+)\]/gm), namesIn("steps"));
});

test("docs/learning.md begins with the claims of the lecture, each with its function, tours and test", () => {
  const [beginning] = readText("docs/learning.md").split("\n## ");
  const rows = rowsOf(beginning!).slice(2);
  assert.deepEqual(
    rows.map(([claim]) => claim),
    Array.from({ length: 13 }, (_, i) => `S${i + 1}`),
  );
  const linkIn = (cell: string): { name: string; path: string } => {
    const [, name, path] = /^\[(\w+)\]\(\.\.\/(\S+)\)$/.exec(cell) ?? assert.fail(`${cell} is not a link`);
    return { name: name!, path: path! };
  };
  for (const [claim, , code, tours, checks] of rows) {
    const { name, path } = linkIn(code!);
    // A function or a method. Unlike a call, its first line does not end with a semicolon.
    const declaration = new RegExp(`^(?:(?:export )?function |  )${name}[(<].*(?<!;)$`, "m");
    assert.ok(declaration.test(readText(path)), `${claim}: ${path} does not declare ${name}`);
    const titles = TOURS.filter(({ claims }) => claims.includes(claim!)).map(({ title }) => `_${title}_`);
    assert.equal(tours, titles.join("; "), `${claim}: the tours`);
    const testPath = linkIn(checks!).path;
    assert.ok(readText(testPath).includes(`test("${claim}: `), `${claim}: ${testPath} has no test of it`);
  }
});

test("every quick start installs Synod in the same way, and no page runs it with npx", () => {
  const quickStarts = DOCUMENTS.filter((document) => document.endsWith("/quick-start.md"));
  assert.equal(quickStarts.length, 5);
  for (const page of quickStarts) {
    assert.ok(readText(page).includes("[Install Synod](../install.md#install) in an empty directory"), page);
    assert.ok(readText("README.md").includes(`(${page})`), `README.md does not lead to ${page}`);
  }
  // Outside a project, npx would fetch whatever the registry has under that name.
  const withNpx = DOCUMENTS.filter((document) => /npx synod(?!` outside)/.test(readText(document)));
  assert.deepEqual(withNpx, []);
});

test("each figure in the README's table of performance is in a table of docs/performance.md", () => {
  const measured = new Set(rowsOf(readText("docs/performance.md")).flat());
  const [, section] = readText("README.md").split("\n## Performance\n");
  const rows = rowsOf(section!.split("\n## ")[0]!.replaceAll("**", "")).slice(2);
  assert.ok(rows.length > 0);
  for (const [, work, ours, , theirs] of rows) {
    for (const figure of [ours!, theirs!]) assert.ok(measured.has(figure), `${work}: ${figure}`);
  }
});
