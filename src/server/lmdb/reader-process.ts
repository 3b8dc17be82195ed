// Runs another process that reads a store, because lmdb may crash or loop forever. Rule: an end without an answer only
// counts as damage if there is no other explanation, because a damaged store is set aside.
import { spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { getHeapStatistics } from "node:v8";
import { DataDirectoryError } from "../../library/for-products/errors.js";

/** Begins the reader's last line. Any other line only shows progress. */
const LAST_LINE = "answer ";
/** The limit of silence is counted in this many parts. However long this process is suspended, that is one part. */
const PARTS = 60;
/** Signals that end a process if a mapped file is damaged. */
const SIGNALS_OF_DAMAGE = ["SIGBUS", "SIGSEGV", "SIGABRT", "SIGILL", "SIGTRAP", "SIGFPE"];
/** Windows has no signals, and ends such a process with one of these statuses. */
const STATUSES_OF_DAMAGE = new Map<number | null, string>([
  [0xc000_0005, "an access violation"],
  [0xc000_0006, "an unreadable page"],
  [0xc000_001d, "an illegal instruction"],
  [0xc000_0094, "a division by zero"],
  [0xc000_0409, "a failed assertion"],
]);
const ERROR_OF_LMDB = /MDB_(CORRUPTED|PAGE_NOTFOUND|INVALID)/;
/** V8 ends a process that is out of memory with the same signals as damage. */
const OUT_OF_MEMORY = /JavaScript heap out of memory|Array buffer allocation failed|Cannot allocate memory/;

/** `damage` completes "reading it". `failure` says nothing about the store. */
export type Outcome<Answer> =
  { readonly answer: Answer } | { readonly damage: string } | { readonly failure: string };

/** The main function of a reader. The process is killed as soon as `read` has settled. */
export async function answerWith<Answer>(read: () => Promise<Answer>): Promise<void> {
  // Sent to all processes of a service, it would open a debugger.
  process.on("SIGUSR1", () => {});
  const outcome = await read().then<Outcome<Answer>, Outcome<Answer>>(
    (answer) => ({ answer }),
    (error: unknown) => {
      if (!(error instanceof DataDirectoryError)) throw error;
      return { failure: error.message };
    },
  );
  process.stdout.write(`${LAST_LINE}${JSON.stringify(outcome)}\n`);
}

/** Runs a program that calls `answerWith`, and ends it if it prints nothing for `silentMs`. */
export function askReader<Answer>(args: readonly string[], silentMs: number): Promise<Outcome<Answer>> {
  // It needs as much memory as this process for the same store.
  const memory = `--max-old-space-size=${Math.ceil(getHeapStatistics().heap_size_limit / 2 ** 20)}`;
  const child = spawn(process.execPath, [memory, ...args], { stdio: ["ignore", "pipe", "pipe"] });
  let outcome: Outcome<Answer> | undefined;
  let stderr = "";
  let wasOutOfMemory = false;
  let silentParts = 0;
  const end = (found: Outcome<Answer>): void => {
    outcome = found;
    child.kill("SIGKILL");
  };
  const timer = setInterval(() => {
    silentParts += 1;
    if (silentParts === PARTS) end(outcome ?? { damage: "never finishes" });
  }, silentMs / PARTS);
  createInterface({ input: child.stdout }).on("line", (line) => {
    silentParts = 0;
    // Its exit is not waited for: Node.js can deadlock there (https://github.com/nodejs/node/issues/54918).
    if (line.startsWith(LAST_LINE) && line.endsWith("}")) end(JSON.parse(line.slice(LAST_LINE.length)));
  });
  child.stderr.on("data", (chunk: Buffer) => {
    stderr += chunk.toString();
    wasOutOfMemory ||= OUT_OF_MEMORY.test(stderr);
    stderr = stderr.slice(-2_000);
  });
  return new Promise<Outcome<Answer>>((resolve, reject) => {
    child.on("error", reject);
    child.on("close", (status, signal) =>
      resolve(outcome ?? explain(status, signal, wasOutOfMemory, stderr)),
    );
  }).finally(() => clearInterval(timer));
}

function explain(
  status: number | null,
  signal: string | null,
  wasOutOfMemory: boolean,
  stderr: string,
): Outcome<never> {
  if (wasOutOfMemory) {
    const advice = "give Node.js more, for example with NODE_OPTIONS=--max-old-space-size=8192";
    return { failure: `the checking process ran out of memory; ${advice}` };
  }
  if (signal === "SIGKILL") {
    return {
      failure: "the checking process was ended by SIGKILL, perhaps because the machine ran out of memory",
    };
  }
  const cause =
    SIGNALS_OF_DAMAGE.find((each) => each === signal) ??
    STATUSES_OF_DAMAGE.get(status) ??
    ERROR_OF_LMDB.exec(stderr)?.[0];
  if (cause !== undefined) return { damage: `crashed the process with ${cause}` };
  return { failure: `the checking process ended with ${signal ?? `status ${status}`}: ${stderr.trim()}` };
}
