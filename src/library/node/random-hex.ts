// Random bytes from the system as hex digits, for disk ids, run numbers and seeds.
import { randomBytes } from "node:crypto";

export function randomHex(bytes: number): string {
  return randomBytes(bytes).toString("hex");
}
