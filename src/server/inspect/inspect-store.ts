// Inspects the store of the key-value server. It works on a copy, because lmdb writes even when it only reads.
import { readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { DataDirectoryError } from "../../library/for-products/errors.js";
import { exists } from "../../library/for-products/files.js";
import { type Inspection, KEEP_DAMAGED } from "../../library/for-products/offline.js";
import { SET_ASIDE } from "../../library/for-products/storage.js";
import { askReader } from "../lmdb/reader-process.js";
import { withStoreCopy } from "../lmdb/store-copy.js";
import { StoreMark } from "../lmdb/store-mark.js";
import type { StoreReport } from "./store-child.js";

const CHILD = fileURLToPath(new URL("store-child.js", import.meta.url));
const FILE = join("store", "data.mdb");
/** In a damaged tree lmdb may loop forever, so reading is limited to this time, plus some for each byte of the file. */
const LONGEST_MS = 60_000;
const MS_PER_BYTE = 1 / 2000;

/** Whether the machine keeps its state in a store, even if that was set aside. */
export async function hasStore(path: string): Promise<boolean> {
  return (await exists(join(path, "store"))) || (await setAside(path)).length > 0;
}

async function setAside(path: string): Promise<string[]> {
  return (await readdir(path)).filter((name) => SET_ASIDE.test(name)).sort();
}

/** Whether the path exists, but is of another kind. */
async function isOther(path: string, kind: "isFile" | "isDirectory"): Promise<boolean> {
  return (await exists(path)) && !(await stat(path))[kind]();
}

export async function inspectStore(path: string, found: Inspection, isDeep: boolean): Promise<void> {
  for (const file of await setAside(path)) {
    const text = `a damaged store that was set aside; ${KEEP_DAMAGED}`;
    found.leftOver.push({ file, offset: null, text });
  }
  if (await isOther(join(path, "store"), "isDirectory")) {
    found.find(
      "store",
      null,
      `is not a directory; move it away, and the next start creates a new store: ${found.sourceOfState}`,
    );
    return;
  }
  await inspectMark(path, found);
  if (await isOther(join(path, FILE), "isFile")) {
    found.find(
      FILE,
      null,
      `is not a file; the next start sets the store aside and rebuilds it: ${found.sourceOfState}`,
    );
    return;
  }
  if (!(await exists(join(path, FILE)))) {
    found.find(
      FILE,
      null,
      `is missing, so the state is lost; the next start creates an empty store: ${found.sourceOfState}`,
    );
    const none = { slot: 0, revision: 1, compactRevision: -1, noted: null, keys: 0, bytes: 0 };
    found.state = { kind: "store", ...none };
    return;
  }
  await withStoreCopy(path, async (scratch) => {
    if (scratch === null) {
      const text =
        "the disk cannot read all of it (EIO); the next start or scrub sets the store aside and rebuilds it";
      found.find(FILE, null, `${text}: ${found.sourceOfState}; check the disk`);
      return;
    }
    const { size } = await stat(join(scratch, "data.mdb"));
    const report = await ask(scratch, isDeep, LONGEST_MS + Math.ceil(size * MS_PER_BYTE));
    for (const text of report.faults) {
      const advice = `when the member notices this, it sets the store aside and rebuilds it: ${found.sourceOfState}`;
      const told = text.replace(join(scratch, "data.mdb"), "it");
      found.find(FILE, null, report.isUnknown ? text : `${told}; ${advice}`);
    }
    const { head, keys, bytes } = report;
    found.state = head === null ? null : { kind: "store", ...head, keys, bytes };
  });
}

const MARK = join("store", "mark");

async function inspectMark(path: string, found: Inspection): Promise<void> {
  const { found: mark, diedInScrub, unreadable } = await StoreMark.read(join(path, "store"));
  for (const name of unreadable) {
    const text =
      "the disk cannot read it (EIO); the next start checks the store first, and writes this file again";
    found.find(join("store", name), null, `${text}; check the disk`);
  }
  if (diedInScrub && !unreadable.includes("scrub")) {
    found.note(
      MARK,
      null,
      "a process ended while it was scrubbing the store; the next start checks the store first",
    );
  }
  if (mark === null || unreadable.includes("mark")) return;
  if (mark.state === "condemned") {
    const text = `the store is damaged (${mark.reason}); the next start sets it aside and rebuilds it: `;
    found.find(MARK, null, `${text}${found.sourceOfState}`);
    return;
  }
  const when =
    mark.state === "opening" ? "while it was opening the store" : "soon after it had opened the store";
  found.note(MARK, null, `a process ended ${when}; the next start checks the store first if necessary`);
}

/** Lets another process read the store in `directory`, and ends it after `longestMs`. */
export async function ask(
  directory: string,
  isDeep: boolean,
  longestMs: number,
  child = CHILD,
): Promise<StoreReport> {
  const outcome = await askReader<StoreReport>([child, directory, isDeep ? "deep" : "head"], longestMs);
  if ("answer" in outcome) return outcome.answer;
  if ("failure" in outcome) throw new DataDirectoryError(`cannot check the store: ${outcome.failure}`);
  const faults = [`the pages of lmdb are damaged: reading them ${outcome.damage}`];
  return { head: null, keys: 0, bytes: 0, faults, isUnknown: false };
}
