// Reads the sources of this checkout.
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join, sep } from "node:path";
import { ROOT } from "../support/checkout.js";
import type { SourceFile } from "./source-text.js";

const FOLDERS: readonly string[] = ["src", "test", "verify", "bench", "scripts", "tools", "bin", "site"];

export function readSources(ending = /\.[jt]sx?$/, folders = FOLDERS): SourceFile[] {
  const files: SourceFile[] = [];
  for (const folder of folders) {
    if (!existsSync(join(ROOT, folder))) continue;
    for (const name of readdirSync(join(ROOT, folder), { recursive: true, encoding: "utf8" })) {
      if (!ending.test(name) || name.includes("node_modules") || name.startsWith(".")) continue;
      const path = [folder, ...name.split(sep)].join("/");
      files.push({ path, text: readFileSync(join(ROOT, path), "utf8") });
    }
  }
  return files;
}
