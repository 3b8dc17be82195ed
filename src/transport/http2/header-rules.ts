// Finds header fields that make a message malformed (RFC 9113, sections 8.2 and 8.3). Each check returns what is wrong,
// or null. The authority is not checked, because gRPC clients put names there that are not hosts.

const NAME = /^[!#$%&'*+\-.^_`|~0-9a-z]+$/;
// Control characters in a regular expression are usually a mistake, but here they are what we look for.
const BAD_VALUE = /[\0\r\n]/;
const OF_ONE_CONNECTION = new Set([
  "connection",
  "keep-alive",
  "proxy-connection",
  "transfer-encoding",
  "upgrade",
]);
const REQUEST_FIELDS = [":method", ":scheme", ":path", ":authority"];
const RESPONSE_FIELDS = [":status"];

export function requestFault(fields: readonly string[]): string | null {
  const fault = fieldsFault(fields, REQUEST_FIELDS);
  if (fault !== null) return fault;
  for (const name of [":method", ":scheme", ":path"]) {
    const value = fieldValue(fields, name);
    if (value === undefined || value === "") return `a request without ${name}`;
  }
  return null;
}

export function responseFault(fields: readonly string[]): string | null {
  const fault = fieldsFault(fields, RESPONSE_FIELDS);
  if (fault !== null) return fault;
  return /^[1-5]\d\d$/.test(fieldValue(fields, ":status") ?? "")
    ? null
    : "a response without a valid :status";
}

export function trailersFault(fields: readonly string[]): string | null {
  return fieldsFault(fields, []);
}

function fieldsFault(fields: readonly string[], pseudoFields: readonly string[]): string | null {
  const seen = new Set<string>();
  let isPastPseudoFields = false;
  for (let i = 0; i < fields.length; i += 2) {
    const name = fields[i]!;
    const value = fields[i + 1]!;
    if (BAD_VALUE.test(value)) return `a line break or zero byte in the header field ${name}`;
    if (name.startsWith(":")) {
      if (!pseudoFields.includes(name)) return `the field ${name} does not belong there`;
      if (isPastPseudoFields) return `the field ${name} comes after ordinary header fields`;
      if (seen.has(name)) return `the field ${name} comes twice`;
      seen.add(name);
      continue;
    }
    isPastPseudoFields = true;
    if (!NAME.test(name)) return "the name of a header field has an invalid character or a capital letter";
    if (OF_ONE_CONNECTION.has(name)) return `the header field ${name} is not allowed in HTTP/2`;
    if (name === "te" && value !== "trailers") return "the header field te must be `trailers`";
  }
  return null;
}

/** The first value of `name`. */
export function fieldValue(fields: readonly string[], name: string): string | undefined {
  for (let i = 0; i < fields.length; i += 2) if (fields[i] === name) return fields[i + 1];
  return undefined;
}
