// Writes the name of a table or a column into SQL, whatever characters it has.

export function quoted(name: string): string {
  return `"${name.replaceAll('"', '""')}"`;
}
