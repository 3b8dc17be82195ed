// Collects the licences of bundled packages, which have to be passed on with their code.
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

/** Notices for third-party code that a package contains without shipping them. */
const NOTICES = { "@sqlite.org/sqlite-wasm": new URL("sqlite-notices.txt", import.meta.url) };

/** The licence that a package ships, either in a file or at the top of its sources. */
function licenceOf(directory, files) {
  const names = readdirSync(directory).filter((name) => /^(?:licen[cs]e|notice|copying)/i.test(name));
  if (names.length > 0) return names.map((name) => readFileSync(join(directory, name), "utf8").trim());
  const openings = files.map((file) => /^(?:\/\/.*\n)+/.exec(readFileSync(file, "utf8"))?.[0]);
  const texts = [...new Set(openings)].filter((text) => text?.includes("Copyright"));
  if (texts.length === 0) throw new Error(`${directory} has no licence to ship`);
  return texts.map((text) => text.replace(/^\/\/ ?/gm, "").trim());
}

/** The licences of the packages that these files belong to, after `opening`. Each text appears only once. */
export function licencesOf(inputs, opening) {
  const packages = new Map();
  for (const file of inputs) {
    const directory = /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(file)?.[0];
    if (directory !== undefined) packages.set(directory, [...(packages.get(directory) ?? []), file]);
  }
  const texts = new Map();
  for (const [directory, files] of [...packages].sort()) {
    const { name, version } = JSON.parse(readFileSync(join(directory, "package.json"), "utf8"));
    const notices = name in NOTICES ? [readFileSync(NOTICES[name], "utf8").trim()] : [];
    for (const text of [...licenceOf(directory, files), ...notices]) {
      texts.set(text, [...(texts.get(text) ?? []), `${name} ${version}`]);
    }
  }
  const parts = [...texts].map(([text, names]) => `${names.join(", ")}:\n\n${text}\n`);
  return [`${opening}\n`, ...parts].join(`\n${"-".repeat(80)}\n\n`);
}

/** The names and versions of the packages in a text of `licencesOf`, each once and in order. */
export function packagesIn(text) {
  const headings = text.match(/^\S+ \d+\.\d+\.\S+(?:, \S+ \d+\.\d+\.\S+)*(?=:$)/gm);
  return [...new Set(headings.flatMap((heading) => heading.split(", ")))].sort().map((each) => {
    const [name, version] = each.split(" ");
    return { name, version };
  });
}
