// Runs the commands in README: starts `synod dev` as `npm start` does, then runs each `npx synod` line of "Try it", and
// the cluster with TLS. `npm run test:etcd` compares the output of the etcdctl lines with a real etcd.

import assert from "node:assert/strict";
import { type ChildProcess, execFile, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { setTimeout } from "node:timers/promises";
import { promisify } from "node:util";
import { CertificateFolder } from "../../src/transport/tls/certificates-for-tests.js";
import { ROOT } from "../support/checkout.js";
import { blocksOf } from "../support/document-examples.js";
import { freePorts } from "../support/free-port.js";
import { start } from "./cli/processes.js";

const program = join(ROOT, "bin/synod.js");
const runFile = promisify(execFile);

/** What each line prints. A line of README that is missing here is a failure. */
const PRINTS: Readonly<Record<string, RegExp>> = {
  "put greeting hello": /^OK\n$/,
  "get --prefix greet": /^greeting\nhello\n$/,
  "endpoint health": /is healthy/,
};

describe("README's commands", () => {
  const dataDir = mkdtempSync(join(tmpdir(), "synod-readme-"));
  let dev: ChildProcess;
  let output = "";
  let endpoints = "";

  before(async () => {
    const clientPort = await freePorts([0, 10_000, 20_000, 1, 10_001, 20_001]);
    const ports = ["--client-port", `${clientPort}`, "--peer-port", `${clientPort + 1}`];
    endpoints = [0, 10_000, 20_000].map((offset) => `127.0.0.1:${clientPort + offset}`).join(",");
    dev = spawn(process.execPath, [program, "dev", "--data-dir", dataDir, ...ports], {
      stdio: ["ignore", "pipe", "pipe"],
    });
    await new Promise<void>((resolve, reject) => {
      const onData = (chunk: Buffer): void => {
        output += chunk.toString();
        if (/\bready\b/.test(output)) resolve();
      };
      dev.stdout!.on("data", onData);
      dev.stderr!.on("data", onData);
      dev.on("error", reject);
      dev.on("exit", (status) => reject(new Error(`synod dev ended with ${status}:\n${output}`)));
    });
  });

  after(async () => {
    if (dev.exitCode === null && dev.signalCode === null) {
      dev.kill("SIGINT");
      await once(dev, "exit");
    }
    rmSync(dataDir, { recursive: true, force: true });
  });

  test("the endpoints are printed when the cluster is ready", () => {
    for (const endpoint of endpoints.split(",")) assert.ok(output.includes(endpoint), output);
  });

  test("each line prints what it should", async () => {
    const text = blocksOf("README.md", "sh", "### Try it").join("");
    const lines = [...text.matchAll(/^npx synod (.*)$/gm)];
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

test("README's cluster with TLS: what is written through one member can be read from another", async (t) => {
  const blocks = blocksOf("README.md", "sh", "### With TLS");
  assert.equal(blocks.length, 3);
  const port = await freePorts([1, 2, 3, 11, 12, 13]);
  const [certificates, cluster, client] = blocks.map((block) =>
    block
      .replaceAll("127.0.0.1:237$n", `127.0.0.1:$((${port} + n))`)
      .replaceAll(
        /127\.0\.0\.1:23([78])(\d)/g,
        (_, row, n) => `127.0.0.1:${port + Number(n) + (row === "8" ? 10 : 0)}`,
      )
      .replaceAll("npx synod", '"$NODE" "$PROGRAM"'),
  );
  const folder = await CertificateFolder.make(t);
  const run = (commands: string) =>
    start("bash", ["-ec", `cd "$0"; ${commands}`, folder.path], { NODE: process.execPath, PROGRAM: program });
  if (spawnSync("openssl", ["version"]).error === undefined) {
    const made = run(certificates!);
    assert.equal(await made.ended, 0, made.lines.join("\n"));
  } else await folder.issueFiles("member");

  const members = run(`${cluster!}trap 'kill %1 %2 %3' TERM; wait; wait`);
  t.after(async () => {
    members.process.kill();
    await members.ended;
  });
  while (members.lines.filter((line) => line.startsWith("ready")).length < 3) {
    assert.equal(members.process.exitCode, null, members.lines.join("\n"));
    await setTimeout(50);
  }
  const answers = run(client!);
  assert.equal(await answers.ended, 0, answers.lines.join("\n"));
  assert.deepEqual(answers.lines, ["OK", "greeting", "hello"]);
});
