// Keeps text that others have chosen, such as rows and the names of members, from acting on a terminal.

/** Control characters, and those that break a line or change its direction. Tabs and line feeds are harmless. */
const ACTIVE = /(?![\t\n])[\p{Cc}\u2028-\u202e\u2066-\u2069]/gu;

/** The escapes are those of JSON. */
export function printable(text: string): string {
  return text.replace(ACTIVE, (char) =>
    char === "\r" ? "\\r" : `\\u${char.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}

export function printableLine(text: string): string {
  return printable(text).replaceAll("\n", "\\n").replaceAll("\t", "\\t");
}
