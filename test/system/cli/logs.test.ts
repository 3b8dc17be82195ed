// What `synod serve` logs as JSON: names, levels as words, and nothing but JSON, whatever ends the process.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { CertificateFolder } from "../../../src/transport/tls/certificates-for-tests.js";
import { PROGRAM } from "../../support/checkout.js";
import { run } from "../../support/process.js";
import { RealCluster } from "../../support/real-cluster.js";
import { scratchFolder } from "../../support/scratch-folder.js";
import { until } from "../../support/until.js";

interface Line {
  readonly level: string;
  readonly msg: string;
  readonly [field: string]: unknown;
}

/** Throws unless every line is JSON, apart from `ready` on standard output. */
function parsed(output: string): Line[] {
  const lines = output.split("\n").filter((line) => line !== "" && !line.startsWith("ready: "));
  return lines.map((line) => JSON.parse(line));
}

const told = (output: string): string[] => parsed(output).map(({ level, msg }) => `${level} ${msg}`);

test("logs and alarms name members, and planned events log no errors", async (t) => {
  const certificate = await (await CertificateFolder.make(t)).issue();
  const cluster = await RealCluster.start(2, { certificate });
  t.after(() => cluster.close());
  const a = cluster.members[0]!;
  const b = cluster.members[1]!;
  const synod = async (...args: string[]) =>
    (await run(process.execPath, [PROGRAM, "--endpoints", cluster.endpoint(0), ...args])).stdout;
  assert.equal(await cluster.metric(0, "synod_certificates_expiring"), 1);
  assert.match(await cluster.metrics(0), /^synod_certificate_expiry_timestamp_seconds\{use="client"\} \d+$/m);
  const [id] = (await synod("member", "list")).match(/^\w+(?=, started, replica-2)/m)!;

  await cluster.signal(1, "SIGTERM");
  await a.running!.line(/cannot reach a majority/);
  assert.match(
    await synod("endpoint", "status"),
    /this member cannot reach .* no connection to member replica-2 \(/,
  );
  await cluster.restart(1);
  await synod("member", "remove", id);
  assert.equal(await b.running!.ended, 3);
  await until(
    () => a.output.includes("was removed"),
    () => cluster.outputs,
  );
  await cluster.signal(0, "SIGTERM");

  assert.deepEqual(
    parsed(a.output).flatMap(({ level, msg, peerId }) => (peerId === id ? [`${level} ${msg}`] : [])),
    [
      "info connected to member replica-2",
      "warn lost the connection to member replica-2",
      "info member replica-2 is back",
      "info member replica-2 was removed from the cluster",
    ],
  );
  assert.match(told(a.output)[0]!, /^warn the client certificate "CN=member" in \S+ expires on /);
  assert.match(told(b.output).at(-1)!, /^warn member replica-2 was removed from the cluster/);
  assert.doesNotMatch(a.output + b.output, /"stack"|"level":(?!"info"|"warn")|\breplicas?(?!-)\b/);
});

test("an error at the start is JSON, after the warning of an empty configuration file", async () => {
  const file = join(scratchFolder(), "empty.yaml");
  writeFileSync(file, "# name: a\n");
  const args = [PROGRAM, "serve", "--config-file", file, "--log-level", "loud"];
  const { status, stderr } = await run(process.execPath, args);
  assert.equal(status, 2);
  assert.deepEqual(told(stderr), [
    `warn --config-file ${file} contains no settings, so only flags, environment variables and defaults apply`,
    'fatal --log-level: "loud" is not a valid level; use one of debug, info, warn, error',
  ]);
});

test("an unknown flag is JSON", async () => {
  const { status, stderr } = await run(process.execPath, [PROGRAM, "serve", "--bogus"]);
  assert.deepEqual([status, told(stderr)], [2, ["fatal unknown flag: --bogus"]]);
});

/** Starts a member, runs `code` in it once it is ready, and returns its log when that has ended it. */
async function logAfter(code: string): Promise<string> {
  const hook = `data:text/javascript,import fs from "node:fs"; process.on("SIGUSR2", () => { ${encodeURIComponent(code)} })`;
  const cluster = await RealCluster.create(1, {
    command: [process.execPath, "--import", hook, PROGRAM, "serve"],
  });
  try {
    await cluster.launch(0).line("ready: ");
    await cluster.signal(0, "SIGUSR2");
    return cluster.members[0]!.output;
  } finally {
    await cluster.close();
  }
}

test("warnings of Node.js, the console and an uncaught error are JSON", async () => {
  const output = await logAfter(
    `process.emitWarning("old"); console.error("two\\nlines"); setImmediate(() => Promise.reject(new Error("bug")))`,
  );
  assert.deepEqual(told(output).slice(-3), ["error two\nlines", "warn Warning: old", "fatal bug"]);
  assert.match(JSON.stringify(parsed(output).at(-1)), /"stack":"Error: bug\\n +at /);
});

test("the last words of native code are JSON", async () => {
  const words = String.raw`a "b" \ [c]^ $(d) %s`;
  const write = `fs.writeSync(2, Buffer.from(${JSON.stringify(`${words}\t\xff.\n\nno end`)}, "latin1"))`;
  const output = await logAfter(`${write}; process.kill(process.pid, "SIGKILL")`);
  assert.deepEqual(told(output).slice(-2), [`error ${words}  .`, "error no end"]);
});

test("a member whose log cannot be written goes on", async (t) => {
  const command = ["sh", "-c", 'exec "$@" 2>/dev/full', "sh", process.execPath, PROGRAM, "serve"] as const;
  const cluster = await RealCluster.start(1, { command });
  t.after(() => cluster.close());
  assert.equal(await cluster.members[0]!.running!.stop("SIGTERM"), 0);
});

for (const format of ["json", "console"]) {
  test(`a reader that stalls costs lines of a ${format} log, and neither service nor the exit`, async (t) => {
    const flood = `for (let i = 0; i < 300; i++) process.emitWarning("x".repeat(10000)); setImmediate(console.log, "flooded")`;
    const hook = `data:text/javascript,process.on("SIGUSR2", () => { ${encodeURIComponent(flood)} })`;
    const cluster = await RealCluster.start(1, {
      command: [process.execPath, "--import", hook, PROGRAM, "serve", "--log-format", format],
    });
    t.after(() => cluster.close());
    const member = cluster.members[0]!.running!;
    const log = member.process.stderr!;
    const stall = async (): Promise<void> => {
      log.pause();
      member.lines.length = 0;
      member.process.kill("SIGUSR2");
      await member.line("flooded");
    };
    await stall();
    const put = await run(process.execPath, [PROGRAM, "--endpoints", cluster.endpoint(0), "put", "a", "b"]);
    assert.equal(put.stdout, "OK\n");
    log.resume();
    await member.line(/dropped log lines/);
    await stall();
    assert.equal(await member.stop("SIGTERM"), 0);
  });
}
