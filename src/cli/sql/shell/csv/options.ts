// The arguments of `.import`.
import { parseArgs } from "node:util";
import { ShellError } from "../answers.js";

export interface ImportOptions {
  readonly file: string;
  readonly table: string;
  /** Each of these three is undefined unless the user has given it. */
  readonly encoding: string | undefined;
  readonly separator: string | undefined;
  readonly decimal: "point" | "comma" | undefined;
  /** How many lines come before the header, or before the first row if there is none. */
  readonly skip: number;
  readonly hasHeader: boolean;
}

const USAGE =
  ".import takes FILE TABLE [--encoding NAME] [--separator CHARACTER|tab] [--decimal point|comma] [--skip LINES] [--no-header]";

const FLAGS = {
  encoding: { type: "string" },
  separator: { type: "string" },
  decimal: { type: "string" },
  skip: { type: "string" },
  "no-header": { type: "boolean" },
  // Users of sqlite3 are used to it.
  csv: { type: "boolean" },
} as const;

/** Throws a `ShellError`. */
export function importOptions(args: readonly string[]): ImportOptions {
  try {
    const { values, positionals } = parseArgs({ args: [...args], options: FLAGS, allowPositionals: true });
    const [file, table, ...more] = positionals;
    const { encoding, decimal, skip = "0" } = values;
    const separator = values.separator?.replace(/^(?:tab|\\t)$/, "\t");
    const isDecimal = decimal === undefined || decimal === "point" || decimal === "comma";
    if (
      file &&
      table &&
      more.length === 0 &&
      isDecimal &&
      /^\d{1,9}$/.test(skip) &&
      /^[^"]$/.test(separator ?? ",")
    )
      return {
        file,
        table,
        encoding,
        separator,
        decimal,
        skip: Number(skip),
        hasHeader: !values["no-header"],
      };
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
  }
  throw new ShellError(USAGE);
}
