// Any value can be thrown, even one that cannot be converted to text.

/** Jest gives a test another `Error` than the one that Node.js throws. */
export function isError(thrown: unknown): thrown is Error {
  return thrown instanceof Error || Object.prototype.toString.call(thrown) === "[object Error]";
}

/** What was thrown, for people to read. */
export function messageOf(thrown: unknown): string {
  try {
    return String(isError(thrown) ? thrown.message : thrown);
  } catch {
    return "a value that has no text was thrown";
  }
}

/** Whether the error is one that Synod or the system reports with a code, and not a bug that needs a stack trace. */
export function isForeseen(error: unknown): error is Error & { readonly code: string } {
  const code = isError(error) && "code" in error ? error.code : undefined;
  return typeof code === "string" && !code.startsWith("ERR_");
}

/** The `code` of an error, if it has one. */
export function codeOf(error: unknown): unknown {
  return (error as { readonly code?: unknown } | null)?.code;
}
