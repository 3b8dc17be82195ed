// The formats of `--write-out`.
import { UsageError } from "../../failures.js";

export const FORMATS = ["simple", "json", "table", "fields"] as const;
export type Format = (typeof FORMATS)[number];

export function formatOf(name: string): Format {
  const format = FORMATS.find((known) => known === name);
  if (format === undefined) {
    throw new UsageError(
      `unsupported output format ${JSON.stringify(name)}: use simple, json, table or fields`,
    );
  }
  return format;
}
