// The header fields that have a fixed number on every connection (RFC 7541, appendix A).

const FIELDS: readonly (readonly [string, string])[] = [
  [":authority", ""],
  [":method", "GET"],
  [":method", "POST"],
  [":path", "/"],
  [":path", "/index.html"],
  [":scheme", "http"],
  [":scheme", "https"],
  ...["200", "204", "206", "304", "400", "404", "500"].map((status) => [":status", status] as const),
  ["accept-charset", ""],
  ["accept-encoding", "gzip, deflate"],
  ...[
    ["accept-language", "accept-ranges", "accept", "access-control-allow-origin", "age", "allow"],
    ["authorization", "cache-control", "content-disposition", "content-encoding", "content-language"],
    ["content-length", "content-location", "content-range", "content-type", "cookie", "date", "etag"],
    ["expect", "expires", "from", "host", "if-match", "if-modified-since", "if-none-match", "if-range"],
    ["if-unmodified-since", "last-modified", "link", "location", "max-forwards", "proxy-authenticate"],
    ["proxy-authorization", "range", "referer", "refresh", "retry-after", "server", "set-cookie"],
    ["strict-transport-security", "transfer-encoding", "user-agent", "vary", "via", "www-authenticate"],
  ]
    .flat()
    .map((name) => [name, ""] as const),
];

/** Indexed by number, starting at 1. */
export const STATIC_NAMES: readonly string[] = ["", ...FIELDS.map(([name]) => name)];
export const STATIC_VALUES: readonly string[] = ["", ...FIELDS.map(([, value]) => value)];
export const STATIC_COUNT = FIELDS.length;
