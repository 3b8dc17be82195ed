// Temporary copies of the compiled tree in which a few words are replaced: with a planted bug, with other limits, or as
// a release that does not exist yet. Production code has no switches for these, so nothing can turn one on.
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ROOT } from "./checkout.js";

export interface Edit {
  /** The source whose compiled form is changed, such as `src/paxos/roles/proposer.ts`. */
  readonly file: string;
  /** Occurs exactly once in the compiled code. */
  readonly find: string;
  readonly replace: string;
}

export interface PatchedTree {
  /** Contains what is needed of `dist/`, `package.json` and `node_modules`, laid out as in a checkout. */
  readonly directory: string;
  /** Its `synod`, to be run by Node.js. */
  readonly program: string;
  /** Undoes the edits so far, and makes these. */
  replaceEdits(edits: readonly Edit[]): void;
  remove(): void;
}

/** No copy runs these, and copying them would take longer than finding most bugs. */
const UNUSED = /\.(test\.js|d\.ts)$|[/\\]dist[/\\](bench|cjs|program)$/;

const compiledOf = (root: string, { file }: Edit): string => join(root, "dist", file.replace(/\.ts$/, ".js"));

/** If a text does not occur exactly once, throws and leaves nothing behind. */
export function patchedTree(edits: readonly Edit[], parent = tmpdir()): PatchedTree {
  const directory = mkdtempSync(join(parent, "synod-patched-"));
  const remove = (): void => rmSync(directory, { recursive: true, force: true });
  const originals = new Map<string, string>();
  const replaceEdits = (next: readonly Edit[]): void => {
    for (const [path, text] of originals) writeFileSync(path, text);
    originals.clear();
    for (const edit of next) {
      const path = compiledOf(directory, edit);
      const text = readFileSync(path, "utf8");
      if (!originals.has(path)) originals.set(path, text);
      const pieces = text.split(edit.find);
      if (pieces.length !== 2) {
        throw new Error(`${edit.file}: "${edit.find}" is there ${pieces.length - 1} times, must be once`);
      }
      writeFileSync(path, pieces.join(edit.replace));
    }
  };
  try {
    for (const part of ["dist", "package.json"]) {
      cpSync(join(ROOT, part), join(directory, part), {
        recursive: true,
        filter: (path) => !UNUSED.test(path),
      });
    }
    // The sources in verify/ include the C of the lossy disk.
    for (const part of ["node_modules", "verify"]) symlinkSync(join(ROOT, part), join(directory, part));
    replaceEdits(edits);
  } catch (error) {
    remove();
    throw error;
  }
  return { directory, program: join(directory, "dist/src/cli/main.js"), replaceEdits, remove };
}

/** How often the text of `edit` occurs in the compiled tree. */
export function occurrences(edit: Edit): number {
  return readFileSync(compiledOf(ROOT, edit), "utf8").split(edit.find).length - 1;
}
