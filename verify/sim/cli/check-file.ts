// Checks a history from a file, recorded here or elsewhere. docs/internals/history-format.md describes the format.
import { readFileSync } from "node:fs";
import { CommandFailed } from "../../../src/cli/failures.js";
import { checkHistory } from "../history/check.js";
import { HistoryFormatError, parseHistory } from "../history/json-lines.js";
import type { HistoryOperation } from "../history/operation.js";

/**
 * Returns the exit status: 0 if the history is linearizable, 1 if not or undecided. Throws `CommandFailed` if it cannot
 * be read.
 */
export function checkFile(path: string): number {
  const operations = operationsOf(path);
  const { verdict, evidence } = checkHistory(operations);
  console.log(`${verdict}: ${operations.length} operations; ${evidence}`);
  return verdict === "linearizable" ? 0 : 1;
}

function operationsOf(path: string): HistoryOperation[] {
  try {
    return parseHistory(readFileSync(path, "utf8"));
  } catch (error) {
    if (error instanceof HistoryFormatError) throw new CommandFailed(`${path}: ${error.message}`);
    throw new CommandFailed(`cannot read the history: ${(error as Error).message}`);
  }
}
