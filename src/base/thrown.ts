// Any value can be thrown, even one that cannot be converted to text.

/** What was thrown, for people to read. */
export function messageOf(thrown: unknown): string {
  try {
    return String(thrown instanceof Error ? thrown.message : thrown);
  } catch {
    return "a value that has no text was thrown";
  }
}

/** Whether the error is one that Synod or the system reports with a code, and not a bug that needs a stack trace. */
export function isForeseen(error: unknown): error is Error & { readonly code: string } {
  const code = error instanceof Error && "code" in error ? error.code : undefined;
  return typeof code === "string" && !code.startsWith("ERR_");
}
