// `npm run test:h2spec`: runs the public HTTP/2 conformance tests against a member's client port. It uses h2spec from
// PATH, or builds it if Go is installed.

import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PROGRAM, ROOT } from "../support/checkout.js";
import { freePorts } from "../support/free-port.js";
import { start } from "../support/process.js";
import { type Case, readReport } from "./report.js";

const MODULE = "github.com/summerwind/h2spec/cmd/h2spec@v2.2.1+incompatible";
const CACHE = join(ROOT, "node_modules/.cache/h2spec");
const RUN_MS = 120_000;
/**
 * These cases send a valid request, and make their mistake in a later frame. Now and then the member has answered by
 * that time, and rightly ignores the rest. So they have to pass in one of `TRIES` runs, and all others in the first.
 */
const RACING = [
  "http2/6.9: Sends a WINDOW_UPDATE frame with a flow control window increment of 0 on a stream",
  "http2/6.9.1: Sends multiple WINDOW_UPDATE frames increasing the flow control window to above 2^31-1 on a stream",
  "http2/8.1: Sends a second HEADERS frame without the END_STREAM flag",
  "http2/8.1.2.1: Sends a HEADERS frame that contains a pseudo-header field as trailers",
  'http2/8.1.2.6: Sends a HEADERS frame with the "content-length" header field which does not equal the DATA frame payload length',
  'http2/8.1.2.6: Sends a HEADERS frame with the "content-length" header field which does not equal the sum of the multiple DATA frames payload length',
];
const TRIES = 5;

/** Cases that may fail, with the reason. */
const EXCEPTIONS: Readonly<Record<string, string>> = {
  "http2/3.5: Sends invalid connection preface":
    "the port also speaks HTTP/1.1, which answers what does not begin like HTTP/2",
};

function findH2spec(): string {
  if (spawnSync("h2spec", ["--version"]).status === 0) return "h2spec";
  const built = join(CACHE, "h2spec");
  if (!existsSync(built)) {
    execFileSync("go", ["install", MODULE], { env: { ...process.env, GOBIN: CACHE }, stdio: "inherit" });
  }
  return built;
}

function runCases(program: string, port: number, report: string): Case[] {
  const runOnce = (): Case[] => {
    rmSync(report, { force: true });
    spawnSync(program, ["--port", String(port), "--junit-report", report], { timeout: RUN_MS });
    return readReport(readFileSync(report, "utf8"));
  };
  let cases = runOnce();
  for (let run = 2; run <= TRIES; run += 1) {
    const open = cases.filter(({ name, failure }) => failure !== null && RACING.includes(name));
    if (open.length === 0) break;
    for (const { name } of open) console.log(`trying again: ${name}`);
    const again = runOnce();
    cases = cases.map((known, i) => (open.includes(known) ? again[i]! : known));
  }
  return cases;
}

async function main(): Promise<number> {
  const program = findH2spec();
  const directory = mkdtempSync(join(tmpdir(), "synod-h2spec-"));
  const port = await freePorts([0, 1]);
  const urls = [
    ...["--listen-client-urls", `http://127.0.0.1:${port}`],
    ...["--listen-peer-urls", `http://127.0.0.1:${port + 1}`],
  ];
  const member = start(process.execPath, [PROGRAM, "serve", "--data-dir", join(directory, "data"), ...urls]);
  try {
    await member.line("ready");
    const cases = runCases(program, port, join(directory, "report.xml"));
    let failed = cases.length === 0 ? 1 : 0;
    for (const { name, failure } of cases) {
      if (failure === null) continue;
      const reason = EXCEPTIONS[name];
      if (reason === undefined) failed += 1;
      console.log(`${reason === undefined ? "failed" : `differs (${reason})`}: ${name}\n  ${failure}\n`);
    }
    const passed = cases.filter(({ failure }) => failure === null).length;
    console.log(`${passed} of ${cases.length} cases of h2spec pass\n\npass ${passed}\nfail ${failed}`);
    return failed === 0 ? 0 : 1;
  } finally {
    member.process.kill();
    await member.ended;
    rmSync(directory, { recursive: true });
  }
}

process.exitCode = await main();
