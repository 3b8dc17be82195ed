// Bundles the playground into one file, `FOLDER/program/playground.html`, which needs no server: page, styles, scripts,
// and the rules of the protocol as the documentation and the code have them.
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { singlePage } from "./single-page.js";

const target = join(process.argv[2], "program");

/** The text of the function or method `name` in a source, without its comment. */
function functionIn(file, name) {
  const found = new RegExp(`^( *)(?:(?:export )?function )?${name}\\([^]*?^\\1}$`, "m").exec(
    readFileSync(file, "utf8"),
  );
  if (found === null)
    throw new Error(`src/playground/page/rule-code.json names ${name}, which is not in ${file}`);
  return found[0].replaceAll(`\n${found[1]}`, "\n").trim();
}

const places = Object.entries(JSON.parse(readFileSync("src/playground/page/rule-code.json", "utf8")));
const codeOfRules = Object.fromEntries(
  places.map(([rule, [file, name]]) => [rule, { file, name, text: functionIn(file, name) }]),
);

/** The rules by name, such as A1, with line breaks and links removed. */
function rulesOf(document) {
  const items = document.matchAll(/^- <a id="\w+"><\/a>\*\*(\w+)\*\* ([\s\S]*?)(?=\n- |\n\n|\n#)/gm);
  const plain = (text) =>
    text
      .replace(/\s+/g, " ")
      .replace(/\[([^\]]*)\]\([^)]*\)/g, "$1")
      .replace(/\b_|_\b/g, "");
  return Object.fromEntries([...items].map(([, name, text]) => [name, plain(text)]));
}

const page = await singlePage("src/playground/page", {
  PROTOCOL_RULES: JSON.stringify(rulesOf(readFileSync("docs/internals/protocol.md", "utf8"))),
  RULE_CODE: JSON.stringify(codeOfRules),
});
mkdirSync(target, { recursive: true });
writeFileSync(join(target, "playground.html"), page);
