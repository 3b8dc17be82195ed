// The result of a command as text, for tests that compare what two machines have returned.

/** After this many values, no object is shown a second time: a result may share its parts very often. */
const WHOLE_VALUES = 100_000;

/** JSON, with bigints as strings and collections as lists. */
export function resultText(result: unknown): string {
  const seen = new Set<unknown>();
  let values = 0;
  const replace = (_key: string, part: unknown): unknown => {
    values += 1;
    if (typeof part === "bigint") return `${part}n`;
    if (typeof part !== "object" || part === null) return part;
    if (values > WHOLE_VALUES && seen.has(part)) return "as before";
    seen.add(part);
    return part instanceof Map || part instanceof Set ? [...part] : part;
  };
  try {
    return JSON.stringify(result, replace) ?? "undefined";
  } catch {
    return "an object that contains itself";
  }
}
