// Warnings of Node.js: on stderr, unless the program handles them with `process.on("warning")`.

export function warnOfFault(fault: string): void {
  process.emitWarning(fault, "SynodWarning");
}
