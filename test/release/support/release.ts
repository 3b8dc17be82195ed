// What `main.ts` has prepared for the parts, and the programs that they need.
import assert from "node:assert/strict";
import { findProgram } from "../../programs/find-program.js";
import { readText } from "../../support/checkout.js";
import { run, type StartOptions } from "../../support/process.js";

assert.ok(process.env.TEST_UNPACKED_DIR, "run this with `npm run test:release`");

/** The files that `npm run release` has built. */
export const RELEASE: string = process.env.TEST_RELEASE_DIR!;
/** The content of the archive for Linux. */
export const UNPACKED: string = process.env.TEST_UNPACKED_DIR;
export const VERSION: string = JSON.parse(readText("package.json")).version;

export const NOBODY = { uid: 65_534, gid: 65_534 };

const SOURCES = {
  actionlint: "conda-forge's actionlint",
  bwrap: "Debian's bubblewrap",
  "docker-compose": "conda-forge's docker-compose",
  helm: "conda-forge's kubernetes-helm",
  prometheus: "Debian's prometheus",
  promtool: "Debian's prometheus",
  "systemd-analyze": "Debian's systemd",
};

export const tool = (name: keyof typeof SOURCES): string => findProgram(name, `install ${SOURCES[name]}`);

/** Returns the standard output. Rejects if the program fails. */
export async function outputOf(
  program: string,
  args: readonly string[],
  options?: StartOptions,
): Promise<string> {
  const { status, stdout, stderr } = await run(program, args, options);
  assert.equal(status, 0, `${program} ${args.join(" ")}\n${stdout}${stderr}`);
  return stdout;
}
