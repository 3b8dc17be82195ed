// Cuts input into statements and commands as it arrives, so that a script of any size can run.
import { isBlank, marksIn, statementsOf } from "../../../database/engine/sql-text.js";
import { ShellError } from "./answers.js";

export interface Item {
  readonly kind: "sql" | "command";
  readonly text: string;
  /** Where it begins, counted from 1. */
  readonly line: number;
}

/** More than a port takes by default. */
const LONGEST_STATEMENT = 256 << 20;

/** Whether the text is one statement, up to its final semicolon. */
export function isComplete(sql: string): boolean {
  const [first] = statementsOf(`${sql} next`);
  return first?.length === sql.length;
}

export class ScriptReader {
  #line = 0;
  #pending = "";
  /** Null until the pending statement has a word. */
  #firstLine: number | null = null;
  /** The quote or the comment that the last line has left open. */
  #opening = "";

  get isBetweenStatements(): boolean {
    return this.#firstLine === null && this.#opening === "";
  }

  /** Returns what this line completes. */
  addLine(line: string): Item[] {
    this.#line += 1;
    if (this.isBetweenStatements && /^\s*\./.test(line))
      return [{ kind: "command", text: line.trim(), line: this.#line }];
    const text = `${this.#opening}${line}\n`;
    const items: Item[] = [];
    let from = 0;
    let leftOpen = "";
    for (const { opening, end } of marksIn(text)) {
      if (end === text.length && opening !== "--") leftOpen = opening;
      if (opening !== ";") continue;
      this.#append(text.slice(from, end));
      from = end;
      if (isComplete(this.#pending)) items.push(...this.takeRest());
    }
    this.#append(text.slice(from));
    this.#opening = leftOpen;
    return items;
  }

  /** The last statement needs no semicolon. */
  takeRest(): Item[] {
    const items: Item[] =
      this.#firstLine === null ? [] : [{ kind: "sql", text: this.#pending, line: this.#firstLine }];
    this.#pending = "";
    this.#firstLine = null;
    this.#opening = "";
    return items;
  }

  /** The first part of a line begins with `#opening`, which a pending statement has already. */
  #append(part: string): void {
    if (this.#firstLine !== null) this.#pending += part.slice(this.#opening.length);
    else if (!isBlank(part)) {
      this.#firstLine = this.#line;
      this.#pending = part;
    }
    this.#opening = "";
    checkLength(this.#pending);
  }
}

export function itemsOf(script: string): Item[] {
  const reader = new ScriptReader();
  return [...script.split("\n").flatMap((line) => reader.addLine(line)), ...reader.takeRest()];
}

/** Yields what each chunk completes. A carriage return stays, because it may be a part of a text. */
export async function* itemsIn(input: AsyncIterable<Uint8Array>): AsyncIterable<Item[]> {
  const reader = new ScriptReader();
  let rest = "";
  let isOneLine = true;
  for await (const text of decoded(input)) {
    const lines = text.split("\n");
    lines[0] = rest + lines[0];
    rest = lines.pop()!;
    isOneLine &&= lines.length === 0;
    checkLength(rest);
    yield lines.flatMap((line) => reader.addLine(line));
  }
  // To SQLite such a script is one line, so its first comment would silently hide all the rest.
  if (isOneLine && rest.trimEnd().includes("\r"))
    throw new ShellError("the lines of the script end with carriage returns: save it with line feeds");
  yield [...reader.addLine(rest), ...reader.takeRest()];
}

/** PowerShell writes UTF-16 with a byte-order mark, whose first byte UTF-8 never has. */
async function* decoded(input: AsyncIterable<Uint8Array>): AsyncIterable<string> {
  let decoder: InstanceType<typeof TextDecoder> | undefined;
  const decode = (chunk?: Uint8Array): string => {
    decoder ??= new TextDecoder(chunk?.[0] === 0xff ? "utf-16le" : "utf-8", { fatal: true });
    try {
      const text = decoder.decode(chunk, { stream: chunk !== undefined });
      if (!text.includes("\0")) return text;
    } catch (error) {
      if (!(error instanceof TypeError)) throw error;
    }
    throw new ShellError("the script is not valid UTF-8 text: convert it, for example with iconv");
  };
  for await (const chunk of input) yield decode(chunk);
  yield decode();
}

function checkLength(text: string): void {
  if (text.length > LONGEST_STATEMENT)
    throw new ShellError("a statement has more than 256 MiB: look for a quote that is not closed");
}
