// Bundles a page into one HTML file, with its styles and its script. Only this very script may run in the page.
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { build } from "esbuild";
import { licencesOf } from "./licences.js";

/** `folder` has main.tsx, page.css, page.html and tsconfig.json. `define` has constants for the script. */
export async function singlePage(folder, define = {}) {
  const { outputFiles, metafile } = await build({
    entryPoints: [`${folder}/main.tsx`, `${folder}/page.css`],
    bundle: true,
    minify: true,
    write: false,
    outdir: "page",
    format: "iife",
    target: "es2025",
    tsconfig: `${folder}/tsconfig.json`,
    define,
    metafile: true,
    logLevel: "warning",
  });
  const textOf = (ending) => outputFiles.find(({ path }) => path.endsWith(ending)).text;
  const script = textOf(".js").replaceAll("</script", "<\\/script");
  const hash = createHash("sha256").update(script).digest("base64");
  const policy = `default-src 'none'; script-src 'sha256-${hash}'; style-src 'unsafe-inline'; connect-src 'self'; base-uri 'none'`;
  const opening = "This page contains other packages, under these licences.";
  const licences = licencesOf(Object.keys(metafile.inputs), opening).replaceAll(/-{2,}\n/g, "");
  const head = [
    `<!--\n${licences}-->`,
    `<meta http-equiv="Content-Security-Policy" content="${policy}" />`,
    `<style>${textOf(".css")}</style>`,
  ].join("\n");
  return readFileSync(`${folder}/page.html`, "utf8")
    .replace("</head>", () => `${head}\n</head>`)
    .replace("</body>", () => `<script>${script}</script></body>`);
}
