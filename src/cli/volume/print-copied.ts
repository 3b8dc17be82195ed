// Says what an import or an extraction has copied.
import { formatSize } from "../../base/byte-size.js";
import type { Copied } from "../../volume/copy/copying.js";
import { counted } from "../format/counted.js";

export function printCopied({ files, bytes, skipped }: Copied, done: string): void {
  for (const path of skipped) console.error(`Warning: ${path} is a special file, and is left out`);
  console.log(`${done}: ${counted(files, "file")}, ${formatSize(bytes)}`);
}
