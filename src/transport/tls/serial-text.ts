// The text form of certificate serial numbers.

/** Removes leading zeros, so that each number has only one form. */
export function serialText(hex: string): string {
  return BigInt(`0x${hex}`).toString(16);
}
