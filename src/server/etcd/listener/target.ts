// The target of an HTTP request, understood as by Go's server: it may be an absolute URL, and have escapes.
import { posix } from "node:path";

export interface Target {
  /** Decoded, and with `/v3/` for `/v3beta/`. */
  readonly path: string;
  readonly query: URLSearchParams;
  /** Where to redirect the client, if the path has empty segments or dots. */
  readonly redirect: string | null;
}

/** Null if it is malformed. */
export function targetOf(text: string): Target | null {
  const [, given = "", query = ""] = /^(?:https?:\/\/[^/?]*)?([^?]*)(.*)$/is.exec(text)!;
  if ((given !== "" && !given.startsWith("/")) || /%(?![\da-f]{2})/i.test(given)) return null;
  const escaped = given.replace(/^\/v3beta\//, "/v3/");
  const clean = posix.normalize(`/${escaped}`);
  return {
    path: escaped.replace(/%(..)/g, (_, hex: string) => String.fromCharCode(Number.parseInt(hex, 16))),
    query: new URLSearchParams(query),
    redirect: clean === escaped ? null : clean + query,
  };
}
