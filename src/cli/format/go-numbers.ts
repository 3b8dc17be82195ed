// Parses whole numbers in etcdctl's flags and arguments, with Go's error texts.
import { UsageError } from "../failures.js";

const INT64_MAX = 2n ** 63n - 1n;
const UINT64_MAX = 2n ** 64n - 1n;

export type ParsedInteger = { readonly value: bigint } | { readonly fault: string };

/** Like Go's `strconv.ParseInt(text, base, 64)`. Base 0 also accepts 0x, 0o and 0b. */
export function parseInteger(text: string, base: 0 | 10 | 16): ParsedInteger {
  const [, sign, digits] = /^([+-]?)(.*)$/s.exec(text)!;
  const literal = literalOf(digits!, base);
  if (literal === null) return { fault: `strconv.ParseInt: parsing ${JSON.stringify(text)}: invalid syntax` };
  const value = sign === "-" ? -BigInt(literal) : BigInt(literal);
  if (value > INT64_MAX || value < -INT64_MAX - 1n) {
    return { fault: `strconv.ParseInt: parsing ${JSON.stringify(text)}: value out of range` };
  }
  return { value };
}

/** Like Go's `strconv.ParseUint(text, 16, 64)`. */
export function parseHexId(text: string): ParsedInteger {
  if (!/^[\da-f]+$/i.test(text)) {
    return { fault: `strconv.ParseUint: parsing ${JSON.stringify(text)}: invalid syntax` };
  }
  const value = BigInt(`0x${text}`);
  if (value <= UINT64_MAX) return { value };
  return { fault: `strconv.ParseUint: parsing ${JSON.stringify(text)}: value out of range` };
}

function literalOf(digits: string, base: 0 | 10 | 16): string | null {
  if (base === 16) return /^[\da-f]+$/i.test(digits) ? `0x${digits}` : null;
  if (/^\d+$/.test(digits)) return base === 0 && /^0[0-7]+$/.test(digits) ? `0o${digits}` : digits;
  return base === 0 && /^0(?:x[\da-f]+|o[0-7]+|b[01]+)$/i.test(digits) ? digits : null;
}

/** For revisions and TTLs. No real one comes near 2^53, so the server's answer is the same. */
export function nearestSafe(value: bigint): number {
  return Math.max(Number.MIN_SAFE_INTEGER, Math.min(Number(value), Number.MAX_SAFE_INTEGER));
}

/** Parses a whole number that JavaScript can represent exactly. */
export function integerFlag(flag: string): (text: string) => number {
  return (text) => {
    const parsed = parseInteger(text, 0);
    if ("fault" in parsed) {
      throw new UsageError(`invalid argument ${JSON.stringify(text)} for "${flag}" flag: ${parsed.fault}`);
    }
    const value = Number(parsed.value);
    if (Number.isSafeInteger(value)) return value;
    throw new UsageError(
      `invalid argument ${JSON.stringify(text)} for "${flag}" flag: it is larger than 2^53`,
    );
  };
}
