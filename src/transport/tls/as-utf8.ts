// Files with keys, secrets or tokens, as people save them on Windows: PowerShell's `>` writes UTF-16, and some editors
// begin UTF-8 with a byte order mark.

/** The same text in UTF-8, without a byte order mark. Bytes that have no such mark stay as they are. */
export function asUtf8(bytes: Buffer): Buffer {
  const start = bytes.toString("hex", 0, 3);
  if (start === "efbbbf") return bytes.subarray(3);
  const isBigEndian = start.startsWith("feff");
  if (!isBigEndian && !start.startsWith("fffe")) return bytes;
  // A file that is being written may end in the middle of a character.
  const units = Buffer.from(bytes.subarray(2, bytes.length - (bytes.length % 2)));
  return Buffer.from((isBigEndian ? units.swap16() : units).toString("utf16le"));
}
