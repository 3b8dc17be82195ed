// Lets another process read the store first, because a damaged one may crash whoever opens it. Only done if the
// previous process gives reason for it.
import { spawn } from "node:child_process";
import { fileURLToPath } from "node:url";
import { DataDirectoryError } from "../../library/wal/data-directory-error.js";
import { UnknownStoreFormat } from "../kv/records/record-store.js";
import {
  DAMAGED_STATUS,
  isOutOfMemory,
  isSignalOfDamage,
  memoryFlags,
  reasonOfEnd,
  UNKNOWN_STATUS,
} from "./reader-process.js";

const PROGRAM = fileURLToPath(new URL("./check.js", import.meta.url));
/** In a damaged tree, lmdb may loop forever. */
const SILENT_MS = 60_000;
/** The limit is counted in this many parts. However long this process is suspended, that counts as one part. */
const PARTS = 60;

/**
 * Returns what is wrong with the store, or null. Rejects with `UnknownStoreFormat`, or with `DataDirectoryError` if the
 * check failed.
 */
export function checkInChild(
  directory: string,
  program = PROGRAM,
  silentMs = SILENT_MS,
): Promise<string | null> {
  return new Promise((resolve, reject) => {
    const args = [...memoryFlags(), program, directory];
    const child = spawn(process.execPath, args, { stdio: ["ignore", "pipe", "pipe"] });
    let said = "";
    let complaint = "";
    let wasOutOfMemory = false;
    let silentParts = 0;
    const timer = setInterval(() => {
      silentParts += 1;
      if (silentParts === PARTS) child.kill("SIGKILL");
    }, silentMs / PARTS);
    child.stdout.on("data", (chunk: Buffer) => {
      said = (said + chunk.toString()).slice(-2_000);
      silentParts = 0;
    });
    child.stderr.on("data", (chunk: Buffer) => {
      complaint += chunk.toString();
      wasOutOfMemory ||= isOutOfMemory(complaint);
      complaint = complaint.slice(-2_000);
    });
    child.on("error", (error) => {
      clearInterval(timer);
      reject(error);
    });
    child.on("close", (status, signal) => {
      clearInterval(timer);
      if (status === 0) resolve(null);
      else if (status === DAMAGED_STATUS) resolve(lastLineOf(said));
      else if (status === UNKNOWN_STATUS) reject(new UnknownStoreFormat(lastLineOf(said)));
      else if (silentParts >= PARTS) resolve("reading it never finishes");
      else if (isSignalOfDamage(signal, wasOutOfMemory))
        resolve(`reading it crashed the process with ${signal}`);
      else {
        const reason = reasonOfEnd(signal, status, wasOutOfMemory, complaint);
        reject(
          new DataDirectoryError(`could not check ${directory}: ${reason}; nothing was changed, start again`),
        );
      }
    });
  });
}

function lastLineOf(text: string): string {
  return text.trim().split("\n").at(-1)!;
}
