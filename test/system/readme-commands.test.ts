// Starts `synod dev` as the README's `npm start` does, and runs the commands that the etcd server's quick start has for
// it. Also runs the TLS example of docs/etcd-server/configuration.md.

import assert from "node:assert/strict";
import { execFile, spawnSync } from "node:child_process";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { promisify } from "node:util";
import { CertificateFolder } from "../../src/transport/tls/certificates-for-tests.js";
import { ROOT } from "../support/checkout.js";
import { blocksOf } from "../support/document-examples.js";
import { freePorts } from "../support/free-port.js";
import { type Running, start } from "../support/process.js";
import { scratchFolder } from "../support/scratch-folder.js";
import { until } from "../support/until.js";

const program = join(ROOT, "bin/synod.js");
const runFile = promisify(execFile);

/** What each line prints. A line of the page that is missing here is a failure. */
const PRINTS: Readonly<Record<string, RegExp>> = {
  "put greeting hello": /^OK\n$/,
  "get --prefix greet": /^greeting\nhello\n$/,
  "endpoint health --cluster": /^(?:.* is healthy.*\n){3}$/,
};

describe("the cluster of npm start", () => {
  const dataDir = scratchFolder();
  let dev: Running;
  let endpoints = "";

  before(async () => {
    const clientPort = await freePorts([0, 10_000, 20_000, 1, 10_001, 20_001]);
    const ports = ["--client-port", `${clientPort}`, "--peer-port", `${clientPort + 1}`];
    endpoints = [0, 10_000, 20_000].map((offset) => `127.0.0.1:${clientPort + offset}`).join(",");
    dev = start(process.execPath, [program, "dev", "--data-dir", dataDir, ...ports]);
    await dev.line("ready");
  });

  after(async () => {
    await dev.stop("SIGINT");
  });

  test("the endpoints are printed when the cluster is ready", () => {
    for (const endpoint of endpoints.split(",")) assert.ok(dev.output.includes(endpoint), dev.output);
  });

  test("each line prints what it should", async () => {
    const text = blocksOf("docs/etcd-server/quick-start.md", "sh", "## A cluster in one command").join("");
    const lines = [...text.matchAll(/^bin\/synod\.js (.*)$/gm)];
    assert.deepEqual(
      lines.map((match) => match[1]),
      Object.keys(PRINTS),
    );
    for (const [line, expected] of Object.entries(PRINTS)) {
      const env = { ...process.env, SYNOD_ENDPOINTS: endpoints };
      const { stdout, stderr } = await runFile(process.execPath, [program, ...line.split(" ")], { env });
      assert.match(stdout + stderr, expected, line);
    }
  });
});

test("the TLS example: what is written through one member can be read from another", async (t) => {
  const blocks = blocksOf("docs/etcd-server/configuration.md", "sh", "### A cluster with TLS");
  assert.equal(blocks.length, 3);
  const port = await freePorts([1, 2, 3, 11, 12, 13]);
  const [certificates, cluster, client] = blocks.map((block) =>
    block
      .replaceAll("127.0.0.1:237$n", `127.0.0.1:$((${port} + n))`)
      .replaceAll(
        /127\.0\.0\.1:23([78])(\d)/g,
        (_, row, n) => `127.0.0.1:${port + Number(n) + (row === "8" ? 10 : 0)}`,
      )
      .replaceAll(/^ *synod /gm, '"$NODE" "$PROGRAM" '),
  );
  const folder = await CertificateFolder.make(t);
  const run = (commands: string) =>
    start("bash", ["-ec", commands], { env: { NODE: process.execPath, PROGRAM: program }, cwd: folder.path });
  if (spawnSync("openssl", ["version"]).error === undefined) {
    await run(certificates!).succeeded();
  } else await folder.issueFiles("member");

  const members = run(`${cluster!}trap 'kill %1 %2 %3' TERM; wait; wait`);
  t.after(() => members.stop("SIGTERM"));
  const ready = (): number => members.lines.filter((line) => line.startsWith("ready")).length;
  await until(
    () => ready() >= 3 || !members.isRunning,
    () => members.output,
  );
  assert.ok(members.isRunning, members.output);
  const answers = run(client!);
  await answers.succeeded();
  assert.deepEqual(answers.lines, ["OK", "greeting", "hello"]);
});
