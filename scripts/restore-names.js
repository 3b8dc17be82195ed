// Gives the classes and top-level functions in a bundle the names that they have in the sources. esbuild numbers names
// that collide (`Statement2`), and renames a class that refers to itself (`_Replica`). Its option `keepNames` would
// cost a call for every closure that is created, and stack traces would still have the wrong class for a method.
import { readFileSync } from "node:fs";
import { join } from "node:path";

/** The code of one module, from the comment with its path to the next such comment. */
const MODULE = /^\/\/ (src\/\S+\.js)\n[\s\S]*?(?=^\/\/ src\/\S+\.js$|(?![\s\S]))/gm;
const CLASS = /^var (\w+) = class(?: (_\w+))?( .*\{\n[\s\S]*?^\});$/gm;
const NUMBERED = /^(?:(?:async )?function\*? (\w+\d)\(|var (\w+\d) = (?:class |(?:async )?\(.*\) => ))/gm;

const uses = (name) => new RegExp(`(?<![\\w$"])${name}(?![\\w$])`, "g");

function restoreModule(code, source) {
  const originalOf = (name) => (uses(name).test(source) ? name : originalOf(name.slice(0, -1)));
  const restored = code.replace(CLASS, (whole, variable, inner, body) => {
    const name = originalOf(variable);
    const declaration = `class ${name}${inner ? body.replace(uses(inner), name) : body}`;
    if (name === variable) return declaration;
    // Its own name must not hide the class that it collides with.
    return uses(name).test(body) ? whole : `var ${variable} = ${declaration};`;
  });
  const namings = [...restored.matchAll(NUMBERED)]
    .map(([, declared, assigned]) => declared ?? assigned)
    .filter((variable) => originalOf(variable) !== variable)
    .map((variable) => `Object.defineProperty(${variable}, "name", { value: "${originalOf(variable)}" });\n`);
  return restored + namings.join("");
}

/** `folder` has the compiled `src` from which `bundle` was made. */
export function restoreNames(bundle, folder) {
  return bundle.replace(MODULE, (code, path) =>
    restoreModule(code, readFileSync(join(folder, path), "utf8")),
  );
}
