// Where a file or folder of the repository is in the site. All paths are from the repository's root, with slashes.
import { statSync } from "node:fs";
import { join } from "node:path";

/** The list of the manual's pages. */
export const CONTENTS = "docs/README.md";
/** The pages of the manual that are not in docs/. */
export const TOP_PAGES = [
  "README.md",
  "CONTRIBUTING.md",
  "SECURITY.md",
  "CHANGELOG.md",
  "examples/README.md",
  "src/paxos/README.md",
];

/** @type {(path: string) => boolean} */
export const isPage = (path) => TOP_PAGES.includes(path) || /^docs\/.*\.md$/.test(path);

/** @type {(path: string) => boolean} */
export const isPicture = (path) => /\.(?:png|svg|jpe?g|gif|webp)$/.test(path);

/** @type {(root: string, path: string) => "file" | "folder" | "missing"} */
export function kindOf(root, path) {
  const found = path.startsWith("..") ? undefined : statSync(join(root, path), { throwIfNoEntry: false });
  if (found === undefined) return "missing";
  return found.isDirectory() ? "folder" : "file";
}

/**
 * The name under which VitePress gets `path`. Pages stay in their folders, so their relative links keep their meaning.
 * Anything else goes below source/: a picture as it is, and the rest as a page, under a name that VitePress takes
 * neither for a hidden file nor for a finished page.
 * @type {(root: string, path: string) => string}
 */
export function placeOf(root, path) {
  if (isPage(path)) return path.replace(/(?<=^|\/)README\.md$/, "index.md");
  const shown = `source/${path.replace(/(?<=^|\/)\./g, "dot-").replace(/\.(html|md)$/, "-$1")}`;
  if (isPicture(path)) return shown;
  return kindOf(root, path) === "folder" ? `${shown}/index.md` : `${shown}.md`;
}
