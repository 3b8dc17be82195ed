// Writes the admin port's status page as a text in JavaScript, so that it gets into users' bundles like any module.
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { singlePage } from "./single-page.js";

/** `source` is the compiled `src`. */
export async function embedStatusPage(source) {
  const folder = join(source, "library/admin");
  if (!existsSync(folder)) return;
  const page = await singlePage("src/status-page");
  writeFileSync(join(folder, "page-source.js"), `export const STATUS_PAGE = ${JSON.stringify(page)};\n`);
}
