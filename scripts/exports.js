// What package.json exports, as paths without an extension, such as `index` and `paxos/index`. They are the same in
// `dist/src`, `dist/program` and `dist/cjs`.
import { readFileSync } from "node:fs";

export const EXPORTS = Object.keys(JSON.parse(readFileSync("package.json", "utf8")).exports)
  .filter((path) => !path.endsWith(".json"))
  .map((path) => `${path}/index`.slice("./".length));
