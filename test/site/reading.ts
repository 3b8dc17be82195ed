// The site of the real manual, served below a path as on GitHub Pages, and read in Chromium.
import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { TOURS } from "../../src/playground/model/tours/all.js";
import { Browser } from "../playground/browser.js";
import { ROOT, readText } from "../support/checkout.js";
import { freePort } from "../support/free-port.js";
import type { Running } from "../support/process.js";
import { until } from "../support/until.js";
import { startSite } from "./program.js";

const DESKTOP = { width: 1366, height: 768 };
const PHONE = { width: 360, height: 780, isPhone: true };
/** The build takes much longer on a busy machine. */
const BUILD_MS = 600_000;
const PAGES = [
  "README.md",
  "CONTRIBUTING.md",
  "SECURITY.md",
  "CHANGELOG.md",
  "examples/README.md",
  "src/paxos/README.md",
  ...readdirSync(join(ROOT, "docs"), { recursive: true, encoding: "utf8" })
    .filter((name) => name.endsWith(".md"))
    .map((name) => `docs/${name}`),
];

describe("reading", () => {
  let server: Running;
  let site: string;
  let browser: Browser;
  before(async () => {
    server = startSite(ROOT, ["--port", String(await freePort())]);
    const isSettled = () => server.output.includes("the manual is at") || !server.isRunning;
    await until(isSettled, () => server.output, { timeoutMs: BUILD_MS, everyMs: 100 });
    site = /http:\S+/.exec(await server.line("the manual is at"))![0];
    browser = await Browser.launch(DESKTOP);
  });
  after(async () => {
    await server.stop("SIGTERM");
    await browser?.close();
  });

  const addressOf = (page: string) => site + page.replace("README.md", "").replace(/\.md$/, ".html");
  const all = (selector: string, property: string) =>
    browser.value<string[]>(`[...document.querySelectorAll("${selector}")].map((e) => e.${property})`);
  /** Until Vue has taken over, the page's buttons do nothing. */
  const untilAlive = () => browser.until(`document.querySelector("#app")?.__vue_app__ !== undefined`);
  const open = async (page: string) => {
    await browser.open(addressOf(page));
    await untilAlive();
  };
  /** Resolves with the addresses of the results, without that of the site. */
  const search = async (words: string) => {
    await open("SECURITY.md");
    await browser.click(".VPNavBarSearch button");
    await browser.until(`document.activeElement.id === "localsearch-input"`);
    await browser.type(words);
    await browser.until(`document.querySelector(".result mark") !== null`);
    return (await all("a.result", "href")).map((address) => address.slice(site.length));
  };

  test("every page can be reached from the first, and every address in the built pages leads somewhere", async () => {
    const texts = new Map<string, string>();
    const links = [{ from: site, to: new URL(site) }];
    for (const { from, to } of links) {
      const address = to.origin + to.pathname;
      if (!texts.has(address)) {
        const response = await fetch(address);
        assert.equal(response.status, 200, `${from} names ${to}`);
        texts.set(address, await response.text());
        const isPage = response.headers.get("content-type")?.startsWith("text/html");
        const tags = isPage ? texts.get(address)!.matchAll(/<\w+ [^<>]*?\b(?:href|src)="([^"]+)"/g) : [];
        for (const [, link] of tags) {
          if (!/^\w+:/.test(link!)) links.push({ from: address, to: new URL(link!, address) });
        }
      }
      if (to.hash !== "")
        assert.ok(texts.get(address)!.includes(`id="${to.hash.slice(1)}"`), `${from} names ${to}`);
    }
    assert.deepEqual(
      PAGES.filter((page) => !texts.has(addressOf(page))),
      [],
    );
  });

  test("the top bar leads to a product, whose group the sidebar then shows", async () => {
    await open("SECURITY.md");
    const tabs = ["Any program", "Database", "etcd server", "Objects", "State machine", "API", "Playground"];
    assert.deepEqual(await all(".VPNavBarMenuLink", "textContent"), tabs);
    await browser.click(".VPNavBarMenuLink", "Objects");
    await browser.until(`document.querySelector(".VPNavBarMenuLink.active")?.textContent === "Objects"`);
    const shown = ".VPSidebarItem.has-active:not(.collapsed) h2";
    await browser.until(
      `[...document.querySelectorAll("${shown}")].some((e) => e.textContent === "Objects")`,
    );
  });

  test("the search puts the guides first, and finds names, codes and flags", async () => {
    for (const words of ["witness", "backup", "SQLITE_BUSY", "--discover"]) {
      const [first] = await search(words);
      assert.match(first!, /^docs\/(?!api\/|internals\/)/, words);
    }
    assert.ok((await search("createDatabase")).slice(0, 3).includes("docs/api/sqlite.html#createdatabase"));
  });

  test("the search answers questions", async () => {
    for (const [question, answer] of [
      ["how do I back up", /backups\.html/],
      ["How many servers do I need?", /questions\.html#how-many/],
      ["add a node", /questions\.html#how-do-i-add/],
      ["my disk is full", /operations\.html#full-disk/],
      ["how do I change the schema", /\/database\/guide\.html#changing-the-schema/],
    ] as const)
      assert.match((await search(question)).slice(0, 3).join(" "), answer, question);
  });

  test("on a laptop, no block of code is cut off, and the outline is at hand", async () => {
    for (const page of [
      "README.md",
      "docs/database/guide.md",
      "docs/library/production.md",
      "docs/commands.md",
    ]) {
      await open(page);
      const hidden = await all(".vp-doc pre", "scrollWidth - e.clientWidth");
      assert.deepEqual(new Set(hidden), new Set([0]), page);
    }
    await browser.until(`document.querySelector(".VPLocalNavOutlineDropdown")?.checkVisibility() === true`);
  });

  test("the top bar fits at each width at which its layout changes", async () => {
    await open("SECURITY.md");
    for (const width of [768, 960, 1024, 1200, 1280]) {
      await browser.resize({ ...DESKTOP, width });
      const rightEdges = await all(".VPNavBar .content-body > *", "getBoundingClientRect().right");
      assert.ok(Math.max(...rightEdges.map(Number)) <= width, `at ${width} pixels, it ends at ${rightEdges}`);
    }
    await browser.resize(DESKTOP);
  });

  test("a result of the search leads to its section", async () => {
    await search("extractDatabase");
    const result = `a.result[href$='api/sqlite.html#extractdatabase']`;
    await browser.until(`document.querySelector("${result} mark") !== null`);
    await browser.click(result);
    await browser.until(`document.querySelector(".VPLocalSearchBox") === null`);
    await browser.until(`(() => {
      const top = document.querySelector("main #extractdatabase")?.getBoundingClientRect().top;
      return scrollY > 0 && top > 0 && top < innerHeight / 2;
    })()`);
  });

  test("the playground opens from the top bar, starts a tour, and leads back", async () => {
    await open("docs/learning.md");
    await browser.click(".VPNavBarMenuLink", "Playground");
    await browser.until(`document.querySelector(".tours button") !== null`);
    await browser.click(".tours button", TOURS[0]!.title);
    await browser.until(`document.querySelector(".tour h2") !== null`);
    assert.deepEqual(await all(".tour h2", "textContent"), [
      `${TOURS[0]!.title} 1 of ${TOURS[0]!.stops.length}`,
    ]);
    await browser.click("header a", "Manual");
    await untilAlive();
    assert.equal(await browser.value("location.href"), site);
  });

  test("on a phone, each page fits, and shows all its diagrams and pictures", async () => {
    await browser.resize(PHONE);
    let diagrams = 0;
    for (const page of PAGES) {
      const earlier = browser.requests.length;
      await open(page);
      const sources = readText(page).match(/^ *```mermaid$[\s\S]*?```/gm) ?? [];
      await browser.until(`document.querySelector(".diagram:empty") === null`);
      assert.deepEqual(await all(".diagram pre", "textContent"), [], page);
      assert.deepEqual(
        await all(".diagram > svg", `querySelector(":scope > title")?.textContent ?? ""`),
        sources.map((source) => /accTitle: *(.*)/.exec(source)?.[1] ?? ""),
        page,
      );
      const hasMermaid = browser.requests.slice(earlier).some((address) => address.includes("mermaid"));
      assert.equal(hasMermaid, sources.length > 0, `${page} loads Mermaid only if it needs it`);
      assert.ok(await browser.value("[...document.images].every((image) => image.naturalWidth > 0)"), page);
      await browser.value(`for (const details of document.querySelectorAll("details")) details.open = true`);
      assert.equal(await browser.value("document.documentElement.scrollWidth"), PHONE.width, page);
      diagrams += sources.length;
    }
    assert.ok(diagrams > 0);
  });

  test("a diagram is drawn again in the dark", async () => {
    await browser.resize(DESKTOP);
    await open(PAGES.find((page) => readText(page).includes("```mermaid"))!);
    await browser.until(`document.querySelector(".diagram:empty") === null`);
    const colour = `getComputedStyle(document.querySelector(".diagram svg")).fill`;
    const light = await browser.value<string>(colour);
    await browser.resize({ ...DESKTOP, isDark: true });
    await browser.until(`${colour} !== "${light}"`);
  });

  test("no page has reported an error, or asked another server for anything", () => {
    assert.deepEqual(browser.complaints, []);
    assert.ok(browser.requests.includes(site));
    assert.deepEqual(
      browser.requests.filter((address) => !address.startsWith(site) && !address.startsWith("data:")),
      [],
    );
  });
});
