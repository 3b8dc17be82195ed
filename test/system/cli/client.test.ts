// The client commands as a shell runs them: which packages they load, and which environment variables affect them.

import assert from "node:assert/strict";
import { type ChildProcess, execFile, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:net";
import { test } from "node:test";
import { promisify } from "node:util";
import { nextCommand } from "../../../src/cli/etcd/client/next-command.js";
import { STANDARD_ENDPOINT } from "../../../src/cli/etcd/client/session.js";
import { PROGRAM } from "../../support/checkout.js";
import { run } from "../../support/member-cluster.js";

const execute = promisify(execFile);

/** Prints the name of each imported package to standard error, and the file name for those in `dist/src/packages`. */
const TELL_PACKAGES = `data:text/javascript,${encodeURIComponent(`
  import { register } from "node:module";
  register("data:text/javascript," + encodeURIComponent(\`
    import { writeSync } from "node:fs";
    export async function load(url, context, next) {
      const [, name] = /(?:node_modules.|src.packages.(?!shared-))((?:@[^/]+.)?[^/]+)/.exec(url) ?? [];
      if (name !== undefined) writeSync(2, "package " + name + "\\\\n");
      return next(url, context);
    }
  \`));
`)}`;

async function packagesOf(...args: string[]): Promise<string[]> {
  const { stderr } = await execute(process.execPath, ["--import", TELL_PACKAGES, PROGRAM, ...args]);
  return [...new Set(stderr.match(/(?<=^package ).*/gm))].sort();
}

test("a command loads only what it needs", async (t) => {
  const { address } = await run(t);
  const endpoints = `--endpoints=${address}`;
  assert.deepEqual(await packagesOf("--help"), ["commander.js"]);
  assert.deepEqual(await packagesOf("version"), ["commander.js"]);
  const client = ["bufbuild-protobuf-wire.js", "commander.js"];
  assert.deepEqual(await packagesOf(endpoints, "put", "a", "b"), client);
  assert.deepEqual(await packagesOf(endpoints, "endpoint", "status"), client);
  assert.deepEqual(await packagesOf("get", "--help"), ["bufbuild-protobuf-wire.js", "commander.js"]);
});

test("a key may have the same name as a command", async (t) => {
  const { address } = await run(t);
  const synod = async (...args: string[]): Promise<string> =>
    (await execute(process.execPath, [PROGRAM, `--endpoints=${address}`, ...args])).stdout;
  assert.equal(await synod("put", "get", "serve"), "OK\n");
  assert.equal(await synod("get", "get"), "get\nserve\n");
});

test("endpoints without commas between them, or split by the shell, get a helpful error", async () => {
  const failure = async (...args: string[]): Promise<string> =>
    execute(process.execPath, [PROGRAM, ...args]).then(
      () => "none",
      ({ code, stderr }) => `${code} ${stderr.split("\n")[0]}`,
    );
  assert.equal(
    await failure("--endpoints", "127.0.0.1:1 127.0.0.1:2", "get", "a"),
    '2 Error: endpoint "127.0.0.1:1 127.0.0.1:2" contains a space; separate endpoints with commas',
  );
  assert.equal(
    await failure("--endpoints", "127.0.0.1:1,", "127.0.0.1:2", "get", "a"),
    '2 Error: unknown command "127.0.0.1:2" for "synod"; put quotes around a list that contains spaces',
  );
});

test("a password is in no error and in no command to copy", () => {
  const misspelled = spawnSync(process.execPath, [PROGRAM, "get", "a", "--pasword=secret"], {
    encoding: "utf8",
  });
  assert.match(misspelled.stderr, /^Error: unknown flag: --pasword\n/);
  assert.doesNotMatch(misspelled.stderr, /secret/);
  const flags = {
    endpoints: [STANDARD_ENDPOINT],
    commandTimeout: 1,
    dialTimeout: 1,
    writeOut: "simple",
  } as const;
  for (const user of [{ user: "app:secret" }, { user: "app", password: "secret", authJwtToken: "secret" }]) {
    assert.equal(nextCommand({ ...flags, ...user }, "member list"), "synod member list --user=app");
  }
});

test("proxy variables do not keep a client from its server", async (t) => {
  const { address } = await run(t);
  let proxied = 0;
  const proxy = createServer((socket) => {
    proxied += 1;
    socket.destroy();
  });
  await new Promise<void>((resolve) => proxy.listen(0, "127.0.0.1", resolve));
  t.after(() => proxy.close());
  const { port } = proxy.address() as { port: number };
  const names = ["http_proxy", "https_proxy", "all_proxy", "grpc_proxy"];
  for (const url of [`http://127.0.0.1:${port}`, "no url"]) {
    const env = Object.fromEntries(names.flatMap((name) => [name, name.toUpperCase()]).map((n) => [n, url]));
    const args = [PROGRAM, `--endpoints=${address}`, "put", "a", "b"];
    const { stdout, stderr } = await execute(process.execPath, args, { env: { ...process.env, ...env } });
    assert.deepEqual([stdout, stderr], ["OK\n", ""]);
  }
  assert.equal(proxied, 0);
});

test("commands that run another command explain where it starts", async () => {
  const failure = (...args: string[]): Promise<string> =>
    execute(process.execPath, [PROGRAM, ...args]).then(
      () => "none",
      ({ code, stderr }) => `${code} ${stderr.split("\n")[0]}`,
    );
  const hint = "put -- before a command that has flags";
  assert.equal(await failure("lock", "l", "ls", "-l"), `2 Error: unknown flag: -l; ${hint}`);
  assert.equal(
    await failure("get", "-prefix", "k"),
    "2 Error: unknown flag: -prefix (Did you mean --prefix?)",
  );
  assert.equal(
    await failure("watch", "a", "echo", "changed"),
    "2 Error: bad number of arguments; put -- before a command to run for each change",
  );
  assert.equal(
    await failure("watch", "a", "--"),
    "2 Error: bad number of arguments (found separator --, but no commands)",
  );
  assert.equal(
    await failure("lock", "--ttl=0", "l"),
    "2 Error: --ttl is 0; use a whole number of seconds from 1",
  );
  assert.equal(
    await failure("lease", "keepalive"),
    '2 Error: unknown command "keepalive" for "synod lease" (Did you mean keep-alive?)',
  );
});

/** Starts a client command and waits for its first output. */
async function begin(...args: string[]): Promise<ChildProcess> {
  const child = spawn(process.execPath, [PROGRAM, ...args], { stdio: ["ignore", "pipe", "inherit"] });
  await once(child.stdout, "data");
  return child;
}

/** Runs a shell script. Meanwhile the server, which is in this process, does not answer. */
function withoutServer(script: string, ...args: string[]): void {
  assert.equal(spawnSync("sh", ["-c", script, "sh", ...args], { timeout: 60_000 }).status, 0);
}

test("a second Ctrl-C ends a command that cannot release its lock", async (t) => {
  const { address } = await run(t);
  const child = await begin(`--endpoints=${address}`, "lock", "l");
  const exit = once(child, "exit");
  withoutServer('until grep -q ") Z" /proc/$1/stat; do kill -INT $1; sleep 0.1; done', String(child.pid));
  assert.deepEqual(await exit, [null, "SIGINT"]);
});

test("`lock --stop-on-loss` stops its command and fails when the key is deleted", async (t) => {
  const { address } = await run(t);
  const synod = [PROGRAM, `--endpoints=${address}`];
  const command = [
    "sh",
    "-c",
    '"$@" del "$ETCD_LOCK_KEY" && exec sleep 600',
    "sh",
    process.execPath,
    ...synod,
  ];
  await assert.rejects(
    execute(process.execPath, [...synod, "lock", "--stop-on-loss", "l", "--", ...command]),
    {
      code: 1,
      stderr: "Error: the lock was lost while the command was running: its key was deleted\n",
    },
  );
});

test("`watch -i` reports the end of its input as the only error", async (t) => {
  const { address } = await run(t);
  const watching = execute(process.execPath, [PROGRAM, `--endpoints=${address}`, "watch", "-i"]);
  watching.child.stdin!.end("watch a\n");
  await assert.rejects(watching, { code: 2, stderr: "Error: error reading watch request line: EOF\n" });
});

test("a command that `watch` runs can end it", { timeout: 60_000 }, async (t) => {
  const { address } = await run(t);
  await execute(process.execPath, [PROGRAM, `--endpoints=${address}`, "put", "a", "1"]);
  const watching = [
    PROGRAM,
    `--endpoints=${address}`,
    "watch",
    "a",
    "--rev=1",
    "--",
    "sh",
    "-c",
    "kill $PPID",
  ];
  await assert.rejects(execute(process.execPath, watching), (error: { code: number }) => {
    // The signal arrives while the command is still running, or after it.
    assert.ok([1, 143].includes(error.code), `it ended with ${error.code}`);
    return true;
  });
});
