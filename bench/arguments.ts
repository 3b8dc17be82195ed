// Checks the numbers in the arguments of a benchmark.

/** Throws an `Error` that names the option if `text` is not such a number. */
export function wholeNumber(option: string, text: string, least: number): number {
  const value = Number(text);
  if (Number.isInteger(value) && value >= least) return value;
  throw new Error(`--${option} ${text} is not a whole number from ${least}`);
}
