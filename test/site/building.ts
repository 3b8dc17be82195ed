// The build of the site, on small manuals: what it refuses, and that it shows Markdown as GitHub does.
import assert from "node:assert/strict";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { describe, test } from "node:test";
import { scratchFolder } from "../support/scratch-folder.js";
import { BASE, startSite } from "./program.js";

const PRODUCTS = [
  "Any program",
  "The etcd server",
  "A replicated database",
  "Objects",
  "Your own state machine",
];
const SMALLEST = {
  "README.md": "# Home",
  "examples/README.md": "# Examples",
  "src/paxos/README.md": "# Reading Multi-Paxos",
  "CONTRIBUTING.md": "# Contributing",
  "SECURITY.md": "# Security",
  "CHANGELOG.md": "# Changelog",
  "docs/README.md": PRODUCTS.map((product) => `## ${product}\n\n- [Guide](guide.md): all.\n`).join("\n"),
  "docs/guide.md": "# Guide",
};

function manualWith(files: Record<string, string>): string {
  const folder = scratchFolder();
  for (const [path, text] of Object.entries({ ...SMALLEST, ...files })) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text);
  }
  return folder;
}

describe("building", () => {
  test("broken links and unlisted pages fail the build, and each is named", async () => {
    const links = [
      "[fine](../README.md#home)",
      "[page](gone.md)",
      "[anchor](../README.md#gone)",
      "[own anchor](#gone)",
      "[source](../src/gone.ts)",
      "![picture](gone.svg)",
      '<a href="gone.md">unchecked</a>',
    ];
    const folder = manualWith({
      "docs/guide.md": `# Guide\n\n${links.join("\n")}`,
      "docs/lost.md": "# Lost",
    });
    const building = startSite(folder, ["--out", "out"]);
    assert.equal(await building.ended, 1, building.output);
    assert.deepEqual(building.lines.slice(building.lines.indexOf("Error: the site cannot be built:") + 1), [
      "docs/README.md has no bullet that begins with a link to docs/lost.md",
      'docs/guide.md has <a href="gone.md">: write it in Markdown, so that its address is checked',
      "docs/guide.md links to gone.md: there is no such file",
      "docs/guide.md links to ../README.md#gone: there is no such anchor",
      "docs/guide.md links to #gone: there is no such anchor",
      "docs/guide.md links to ../src/gone.ts: there is no such file",
      "docs/guide.md links to gone.svg: there is no such file",
    ]);
    assert.equal(existsSync(join(folder, "out")), false);
  });

  test("a folder that has files is not written to", async () => {
    const building = startSite(manualWith({}), ["--out", "docs"]);
    assert.equal(await building.ended, 2);
    assert.equal(building.lines[0], "Error: docs is not empty: remove it, or name another folder");
  });

  test("text stays text, anchors are GitHub's, and linked files get pages", async () => {
    const guide = [
      "# Guide",
      "## 1. `--data-dir`, and a Promise<T>",
      "## Again\n\n## Again",
      "It has {{ x }} and `{{ y }}`, returns Promise<T>, and ends with { z }",
      "<T> begins this line.",
      "<details>\n<summary>More</summary>\n\n```ts\nconst inside = 1;\n```\n\n</details>",
      "[Examples](../examples/), [CI](../.ci/run), [notes](../verify/README.md) and ![a chart](chart.svg)",
    ];
    const folder = manualWith({
      "docs/guide.md": guide.join("\n\n"),
      "docs/chart.svg": '<svg xmlns="http://www.w3.org/2000/svg" />',
      "examples/shop/notes.txt": "```\n{{ fenced }}\n```",
      "examples/.env": "SECRET=1",
      "examples/index.html": "<p>An example</p>",
      ".ci/run": "true",
      "verify/README.md": "# No page of the manual",
    });
    await startSite(folder, ["--out", "out"]).succeeded();
    const assertHas = (page: string, ...parts: string[]) => {
      const html = readFileSync(join(folder, "out", page), "utf8");
      for (const part of parts) assert.ok(html.includes(part), `${page} lacks ${part}`);
    };
    assertHas(
      "docs/guide.html",
      'id="1---data-dir-and-a-promiset"',
      'id="again-1"',
      "It has {{ x }} and <code>{{ y }}</code>, returns Promise&lt;T&gt;, and ends with { z }",
      "&lt;T&gt; begins this line.",
      "<summary>More</summary>",
      `href="${BASE}source/examples/"`,
      `href="${BASE}source/dot-ci/run.html"`,
      `<img src="${BASE}source/docs/chart.svg"`,
    );
    assertHas("source/docs/chart.svg", "<svg");
    assertHas("source/dot-ci/run.html", "true");
    assertHas("source/verify/README-md.html", "No page of the manual");
    assertHas("source/examples/index.html", `href="${BASE}source/examples/shop/notes.txt.html"`);
    assertHas("source/examples/index-html.html", "An example");
    assertHas("source/examples/shop/notes.txt.html", "<span>{{ fenced }}</span>");
    assert.equal(existsSync(join(folder, "out/source/examples/dot-env.html")), false);
  });
});
