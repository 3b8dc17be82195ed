// The sidebar and the top bar, from the one list of pages in docs/README.md.
import { posix } from "node:path";
import { CONTENTS, placeOf } from "./places.js";

/** @typedef {{ heading: string, entries: { title: string, path: string }[] }} Group */

/** The headings of the products' groups, and their shorter names for the top bar. */
const PRODUCTS = {
  "Any program": "Any program",
  "A replicated database": "Database",
  "The etcd server": "etcd server",
  Objects: "Objects",
  "Your own state machine": "State machine",
};
const API = "docs/api/";

/**
 * Each `## Heading` is a group, and the first link of each bullet below it is an entry.
 * @type {(contents: string) => Group[]}
 */
export function groupsOf(contents) {
  const sections = contents.split(/^## /m).slice(1);
  return sections.map((section) => ({
    heading: section.split("\n")[0],
    entries: [...section.matchAll(/^ *- [^[\n]*\[([^\]]+)\]\((?!\w+:)([^)]+)\)/gm)].map(
      ([, title, target]) => ({
        title: title.replaceAll("`", ""),
        path: posix.join(posix.dirname(CONTENTS), target).replace(/\/$/, ""),
      }),
    ),
  }));
}

/**
 * What keeps the navigation from being complete.
 * @type {(groups: Group[], pages: string[]) => string[]}
 */
export function gapsOf(groups, pages) {
  const listed = groups.flatMap(({ entries }) => entries.map(({ path }) => path.split("#")[0]));
  const unlisted = pages.filter((page) => page.startsWith("docs/") && ![CONTENTS, ...listed].includes(page));
  const absent = Object.keys(PRODUCTS).filter(
    (product) => !groups.some(({ heading, entries }) => heading === product && entries.length > 0),
  );
  return [
    ...unlisted.map((page) => `${CONTENTS} has no bullet that begins with a link to ${page}`),
    ...absent.map((product) => `${CONTENTS} lists no pages under "## ${product}"`),
  ];
}

/** @type {(root: string, groups: Group[]) => Pick<import("vitepress").DefaultTheme.Config, "nav" | "sidebar">} */
export function navigationOf(root, groups) {
  const linkOf = ({ path }) => path.replace(/^[^#]*/, (file) => `/${placeOf(root, file)}`);
  const tabOf = (text, entries) => ({
    text,
    link: linkOf(entries[0]),
    activeMatch: `^(${entries.map((entry) => linkOf(entry).replace(/(index)?\.md.*/, "")).join("|")})$`,
  });
  const products = Object.entries(PRODUCTS).map(([product, text]) =>
    tabOf(text, groups.find(({ heading }) => heading === product).entries),
  );
  const api = groups.flatMap(({ entries }) => entries).filter(({ path }) => path.startsWith(API));
  // With a target, the browser loads it: it is no page of VitePress.
  const playground = { text: "Playground", link: "/playground.html", target: "_self", noIcon: true };
  return {
    nav: [...products, ...(api.length > 0 ? [tabOf("API", api)] : []), playground],
    sidebar: [
      ...groups.map(({ heading, entries }, index) => ({
        text: heading,
        collapsed: index > 0,
        items: entries.map((entry) => ({ text: entry.title, link: linkOf(entry) })),
      })),
      { text: "All pages", link: linkOf({ path: CONTENTS }) },
    ],
  };
}
