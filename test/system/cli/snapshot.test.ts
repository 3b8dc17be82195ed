// `synod snapshot` as an operator uses it: a backup is saved from a server, inspected, and restored as a cluster of
// three, which keeps out members restored from other files.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { once } from "node:events";
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { generateIdentity, identityToRecipient } from "age-encryption";
import { PROGRAM } from "../../support/checkout.js";
import { freePort, freePorts } from "../../support/free-port.js";
import { type Running, startSynod, stopAll } from "../../support/process.js";
import { scratchFolder } from "../../support/scratch-folder.js";

let directory = "";
let port = 0;

const url = (offset: number): string => `http://127.0.0.1:${port + offset}`;
const CLIENTS = [0, 1, 2];

function serve(i: number, dataDir: string, ...args: string[]): Running {
  const listen = ["--listen-client-urls", url(i), "--log-format", "json"];
  return startSynod(["serve", "--data-dir", join(directory, dataDir), ...listen, ...args]);
}

function synod(...args: string[]): { status: number | null; out: string; error: string } {
  const env = { ...process.env, SYNOD_ENDPOINTS: url(0) };
  const { status, stdout, stderr } = spawnSync(process.execPath, [PROGRAM, ...args], {
    cwd: directory,
    encoding: "utf8",
    env,
    timeout: 30_000,
  });
  return { status, out: stdout, error: stderr };
}

function done(...args: string[]): string {
  const { status, out, error } = synod(...args);
  assert.equal(status, 0, `${args.join(" ")}: ${error}`);
  return out;
}

const told = (...args: string[]): string => {
  const { status, error } = synod(...args);
  return `${status} ${error.split("\n")[0]}`;
};

before(async () => {
  directory = scratchFolder();
  port = await freePorts([0, 1, 2, 3, 4, 5]);
  mkdirSync(join(directory, "first"), 0o755);
  const first = serve(0, "first", "--listen-peer-urls", url(3));
  await first.line("ready");
  for (const [key, value] of [
    ["a", "1"],
    ["b", "2"],
    ["b", "3"],
    ["c", "4"],
  ] as const)
    done("put", key, value);
  done("del", "a");
  assert.equal(done("snapshot", "save", "one.snap"), "Snapshot saved at one.snap\n");
  done("put", "later", "5");
  done("snapshot", "save", "two.snap");
  mkdirSync(join(directory, "by-hand"));
  done("snapshot", "save", "by-hand");
  await first.stop("SIGTERM");
});

after(async () => {
  await stopAll();
});

test("the status of a backup, in every format", () => {
  const { size, mode } = statSync(join(directory, "one.snap"));
  assert.deepEqual([size % 512, mode & 0o777], [32, 0o600]);
  const { hash, ...facts } = JSON.parse(done("snapshot", "status", "one.snap", "-w", "json")) as Record<
    string,
    number
  >;
  assert.deepEqual(facts, { revision: 6, totalKey: 2, totalSize: size });
  const hex = hash!.toString(16);
  assert.match(done("snapshot", "status", "one.snap"), new RegExp(`^${hex}, 6, 2, 1\\.\\d kB\n$`));
  assert.match(
    done("snapshot", "status", "one.snap", "-w", "table"),
    /\|\s+HASH\s+\| REVISION \| TOTAL KEYS \| TOTAL SIZE \|/,
  );
  assert.match(
    done("snapshot", "status", "one.snap", "-w", "fields"),
    new RegExp(`^"Hash" : ${hash}\n"Revision" : 6\n`),
  );
});

test("a folder stands for its newest backup", () => {
  assert.match(done("snapshot", "restore", "by-hand", "--data-dir", "from-folder"), /restored 3 keys/);
  assert.match(done("snapshot", "extract", "by-hand", "from-folder.db"), /3 keys/);
});

test("everything in a data directory is private, even if the directory is not", () => {
  const names = readdirSync(join(directory, "first"));
  assert.ok(names.includes("store"));
  for (const name of names) assert.equal(statSync(join(directory, "first", name)).mode & 0o077, 0, name);
});

test("wrong usage gets an error and leaves nothing behind", () => {
  mkdirSync(join(directory, "folder"));
  writeFileSync(join(directory, "cut.snap"), readFileSync(join(directory, "one.snap")).subarray(0, 1056));
  writeFileSync(join(directory, "text"), "hello");
  assert.match(told("snapshot", "save"), /^2 Error: snapshot save requires one argument/);
  assert.match(
    told("snapshot", "save", "x", "--endpoints", "a:1,b:2"),
    /^2 Error: snapshot save works with a single endpoint, but --endpoints has 2/,
  );
  assert.match(told("snapshot", "save", "first"), /^1 Error: first is a directory/);
  assert.match(told("snapshot", "save", "none/x"), /^1 Error: none\/x.\w+.part: no such file or directory/);
  assert.match(told("snapshot", "save", "y".repeat(300)), /^1 Error: y+: the name is too long/);
  assert.match(told("snapshot", "save", "x", "--dial-timeout", "100ms"), /^1 Error: cannot connect to/);
  assert.match(
    told("snapshot", "save", "x", "--data-dir", "first", "--endpoints", "a:1"),
    /^2 Error: specify either --data-dir or --endpoints/,
  );
  assert.match(told("snapshot", "save", "x", "--data-dir", "none"), /^1 Error: .*none does not exist/);
  assert.ok(!readdirSync(directory).some((name) => /^x(\.|$)/.test(name)));
  assert.match(told("snapshot", "status", "none"), /^1 Error: none: no such file/);
  assert.match(told("snapshot", "status", "cut.snap"), /^1 Error: cut.snap is truncated, or was changed/);
  assert.match(told("snapshot", "status", "text"), /^1 Error: text is not a snapshot of Synod/);
  assert.match(told("snapshot", "status", "first"), /^1 Error: first is a directory: .* use synod status/);
  assert.match(told("snapshot", "status", "folder"), /^1 Error: there is no backup under folder/);
  assert.match(
    told("snapshot", "restore", "cut.snap", "--data-dir", "new"),
    /^1 Error: cut.snap is truncated/,
  );
  assert.match(
    told("snapshot", "restore", "one.snap", "--data-dir", "first", "--initial-cluster-token", "new"),
    /^1 Error: .*first already contains data of a member/,
  );
  for (const [flags, error] of [
    ["--bump-revision 5", /^2 Error: --bump-revision requires --mark-compacted/],
    ["--mark-compacted", /^2 Error: --mark-compacted requires --bump-revision above 0/],
    ["--bump-revision=-5 --mark-compacted", /^2 Error: --bump-revision is -5/],
    [`--bump-revision ${2 ** 52} --mark-compacted`, /^1 Error: .* can be at most 4503599627370490$/],
  ] as const) {
    assert.match(told("snapshot", "restore", "one.snap", "--data-dir", "new", ...flags.split(" ")), error);
  }
  assert.match(
    told("snapshot", "restore", "one.snap", "--name", "z", "--initial-cluster", `a=${url(3)}`),
    /^2 Error: .*lists a, but not this member, "z"/,
  );
  assert.ok(!existsSync(join(directory, "new")));
});

test("a restore warns without a bump, needs no certificates, and prints the command that starts the member", () => {
  const members = "a=https://127.0.0.1:1,b=https://127.0.0.1:2";
  const flags = ["--name", "a", "--initial-cluster", members];
  const { out, error } = synod("snapshot", "restore", "one.snap", "--data-dir", "it's plain", ...flags);
  assert.match(error, /^Warning: .* from revision 6\. .* --bump-revision 1000000000 --mark-compacted\n$/);
  assert.match(out, /run this with --peer-cert-file, /);
  assert.ok(
    out.endsWith(`serve --name a --data-dir '${directory}/it'\\''s plain' --initial-cluster ${members}\n`),
    out,
  );
  const bump = ["--bump-revision", "10", "--mark-compacted"];
  assert.match(
    done("snapshot", "restore", "one.snap", "--data-dir", "bumped", ...bump),
    /, bumped to 16, for /,
  );
  const sum = readFileSync(join(directory, "one.snap")).subarray(-32).toString("hex");
  assert.ok(done("status", "bumped").includes(`in the snapshot ${sum}, with --bump-revision 10\n`));
});

test("a stopped member can be saved and restored from its data directory", () => {
  for (const folder of ["by-hand", "new/"])
    assert.match(
      told("snapshot", "save", folder, "--data-dir", "first"),
      /^1 Error: .*must not become the newest/,
    );
  assert.match(
    done("snapshot", "save", "stopped.snap", "--data-dir", "first"),
    /^Snapshot saved at stopped.snap\n/,
  );
  const { revision } = JSON.parse(done("snapshot", "status", "stopped.snap", "-w", "json"));
  assert.equal(revision, 7);
  const own = ["--initial-advertise-peer-urls", url(3), "--initial-cluster-token", "directory"];
  const restored = (file: string, dataDir: string) =>
    done("snapshot", "restore", file, "--data-dir", dataDir, ...own).split(" into ")[0];
  assert.equal(restored("first", "from-directory"), restored("stopped.snap", "from-file"));
});

/** Ends the process that loads it just before a file is renamed to the name that DIES_AT ends with. */
const DEATH = `
import fs from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
const { rename } = fs;
fs.rename = (from, to) => {
  if (to.endsWith(process.env.DIES_AT)) process.kill(process.pid, "SIGKILL");
  return rename(from, to);
};
syncBuiltinESMExports();
`;

for (const [when, name] of [
  ["while it builds", "killed/restoring/identity"],
  ["while it puts the parts in their places", "killed/store"],
] as const) {
  test(`after a restore that was killed ${when}, no member starts on it, and it can be run again`, async () => {
    const flags = ["--initial-advertise-peer-urls", url(3), "--initial-cluster-token", "killed"];
    const death = join(directory, "death.mjs");
    writeFileSync(death, DEATH);
    const restore = [PROGRAM, "snapshot", "restore", "one.snap", "--data-dir", "killed", ...flags];
    const { signal } = spawnSync(process.execPath, ["--import", death, ...restore], {
      cwd: directory,
      env: { ...process.env, DIES_AT: name },
    });
    assert.equal(signal, "SIGKILL");
    const dataDir = join(directory, "killed");
    // The lock file is only information for people; the next process that takes the lock replaces it.
    const names = () => readdirSync(dataDir, { recursive: true }).filter((file) => file !== "lock");
    const left = names();
    const listen = [...flags, "--listen-peer-urls", url(3)];
    const refused = serve(0, "killed", ...listen);
    const isReady = refused.line("ready").catch(() => refused.ended);
    assert.equal(await Promise.race([isReady, refused.ended]), 1);
    assert.match(
      refused.lines.at(-1)!,
      /^Error: --data-dir .*killed: a restore into this data directory was interrupted .*: run synod snapshot restore again/,
    );
    const { status, out } = synod("check", "killed");
    assert.equal(status, 1);
    assert.match(out, /^restoring: a restore into this data directory was interrupted .*\n1 problem\n$/);
    assert.deepEqual(names(), left);
    done("snapshot", "restore", "one.snap", "--data-dir", "killed", ...flags);
    assert.equal(done("check", "killed"), "ok\n");
    const member = serve(0, "killed", ...listen);
    await member.line("ready");
    assert.equal(done("get", "b"), "b\n3\n");
    await member.stop("SIGTERM");
    rmSync(dataDir, { recursive: true });
  });
}

test("three members restored from one backup serve its data, and keep out a member restored from another", async () => {
  const members = CLIENTS.map((i) => `${"abc"[i]}=${url(i + 3)}`).join(",");
  const flags = (i: number) => [
    "--name",
    "abc"[i]!,
    "--initial-cluster",
    members,
    "--initial-cluster-token",
    "new",
  ];
  for (const i of CLIENTS) {
    // Stands for a copy of the same backup on another machine.
    copyFileSync(join(directory, "one.snap"), join(directory, "copy.snap"));
    done("snapshot", "restore", "copy.snap", "--data-dir", `r${i}`, ...flags(i));
  }
  done("snapshot", "restore", "two.snap", "--data-dir", "other", ...flags(2));
  const first = [serve(0, "r0", ...flags(0)), serve(1, "r1", ...flags(1))];
  const other = serve(2, "other", ...flags(2));
  await first[0]!.line(
    /refuses (this member|a member of another cluster) .*its cluster id is .*if you restore a snapshot, with the same one/,
  );
  await first[1]!.line(/refuses (this member|a member of another cluster) /);
  assert.match(told("get", "b", "--command-timeout", "500ms"), /^1 Error: /);
  await other.stop("SIGTERM");
  const third = serve(2, "r2", ...flags(2));
  for (const one of [...first, third]) await one.line("ready");
  assert.equal(done("get", "", "--from-key"), "b\n3\nc\n4\n");
  const { header, kvs } = JSON.parse(done("get", "b", "-w", "json")) as {
    header: { revision: number; raft_term: number };
    kvs: { create_revision: number; mod_revision: number; version: number }[];
  };
  assert.equal(header.revision, 6);
  assert.ok(header.raft_term > 1e10, "the terms of the old cluster are lower");
  assert.deepEqual([kvs[0]!.create_revision, kvs[0]!.mod_revision, kvs[0]!.version], [3, 4, 2]);
  done("put", "d", "5");
  for (const one of [...first, third]) await one.stop("SIGKILL");
  for (const i of CLIENTS) assert.match(done("check", `r${i}`), /ok\n$/);
  const again = CLIENTS.map((i) => serve(i, `r${i}`, ...flags(i)));
  for (const one of again) await one.line("ready");
  assert.equal(done("get", "d"), "d\n5\n");
});

test("an interrupted command leaves no unfinished or unencrypted file", async (t) => {
  const folder = scratchFolder();
  const silentPort = await freePort();
  const silent = createServer((socket) => socket.resume()).listen(silentPort, "127.0.0.1");
  t.after(() => silent.close());
  const save = ["snapshot", "save", "a", "--endpoints", `127.0.0.1:${silentPort}`, "--dial-timeout", "60s"];
  for (const flags of [[], ["--recipient", await identityToRecipient(await generateIdentity())]]) {
    const saving = startSynod([...save, ...flags], { cwd: folder, env: { TMPDIR: folder } });
    await once(silent, "connection");
    assert.equal(readdirSync(folder).length, 1);
    assert.equal(await saving.stop("SIGINT"), 130);
    assert.deepEqual(readdirSync(folder), []);
  }
  const asking = startSynod([...save, "--user", "root"], { cwd: folder, input: "" });
  await once(asking.process.stdout!, "data");
  assert.equal(await asking.stop("SIGTERM"), "SIGTERM");
});
