// Safe integers from 0, seven bits to a byte, for encoders that compute the length of their output first.

export function varintLength(value: number): number {
  let length = 1;
  for (let limit = 0x80; value >= limit; limit *= 0x80) length += 1;
  return length;
}

/** Returns the position after the number. */
export function writeVarint(bytes: Uint8Array, at: number, value: number): number {
  let end = at;
  let rest = value;
  while (rest >= 0x80) {
    bytes[end] = (rest & 0x7f) | 0x80;
    end += 1;
    // A shift is much faster than a division, but takes only 32 bits.
    rest = rest < 2 ** 31 ? rest >> 7 : Math.floor(rest / 0x80);
  }
  bytes[end] = rest;
  return end + 1;
}
