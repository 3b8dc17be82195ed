// How much memory a result takes up, roughly: enough to limit how many are kept.

/** In bytes. */
export function sizeOf(value: unknown): number {
  let bytes = sizeOfPart(value);
  if (typeof value !== "object" || value === null) return bytes;
  const parts = new Set<object>([value]);
  const add = (part: unknown) => {
    bytes += sizeOfPart(part);
    if (typeof part === "object" && part !== null) parts.add(part);
  };
  // The set grows while it is iterated.
  for (const part of parts) {
    if (ArrayBuffer.isView(part)) bytes += part.byteLength;
    else if (part instanceof Map) for (const [key, entry] of part) [key, entry].forEach(add);
    else if (part instanceof Set || Array.isArray(part)) part.forEach(add);
    else Object.values(part).forEach(add);
  }
  return bytes;
}

const POINTER = 8;

function sizeOfPart(value: unknown): number {
  return typeof value === "string" ? POINTER + value.length : POINTER;
}
