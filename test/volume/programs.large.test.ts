// Runs third-party programs, with syncing turned off, while their owner is killed, paused and partitioned.
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { scratchFolder } from "../support/scratch-folder.js";
import { attempt, numbersIn, outputOf } from "./clients.js";
import { Port } from "./hosts.js";
import { fromNpm } from "./installing.js";
import { survivesItsOwners } from "./survival.js";

test("Redis", () => {
  const flags = (address: string) => [
    "-h",
    address,
    "-p",
    String(Port.forwarded),
    "--no-auth-warning",
    "-a",
    "word",
  ];
  return survivesItsOwners({
    // Its file is also rewritten meanwhile, by a child process.
    script: `exec redis-server --bind 127.0.0.1 --port ${Port.command} --requirepass word --appendonly yes --appendfsync no --auto-aof-rewrite-min-size 1kb`,
    write: async (address, id) =>
      (await attempt("redis-cli", ...flags(address), "SADD", "ids", String(id))) === "1\n",
    read: async (address) => numbersIn(await outputOf("redis-cli", ...flags(address), "SMEMBERS", "ids")),
  });
});

test("PostgreSQL as its own user, under pgbench", () => {
  const bin = join("/usr/lib/postgresql", readdirSync("/usr/lib/postgresql").at(-1)!, "bin");
  const url = (address: string) => `postgresql://postgres@${address}:${Port.forwarded}/postgres`;
  const sql = (address: string, text: string) => [`${bin}/psql`, url(address), "-Atc", text] as const;
  let prepared: Promise<unknown> | undefined;
  return survivesItsOwners({
    flags: ["--user", "postgres"],
    script: `
      if [ ! -d pg ]; then
        rm -rf new; ${bin}/initdb --no-sync --wal-segsize 1 -D new; echo "host all all all trust" >>new/pg_hba.conf; mv new pg
      fi
      exec ${bin}/postgres -D pg -h 127.0.0.1 -p ${Port.command} -k "$0" -c fsync=off`,
    async write(address, id) {
      if ((await attempt(...sql(address, "SELECT 1"))) === null) return false;
      prepared ??= outputOf(`${bin}/pgbench`, "-i", url(address)).then(() =>
        outputOf(...sql(address, "CREATE TABLE ids (id int)")),
      );
      await prepared;
      await attempt(`${bin}/pgbench`, "-n", "-c", "2", "-t", "5", url(address));
      return (await attempt(...sql(address, `INSERT INTO ids VALUES (${id})`))) !== null;
    },
    async read(address) {
      const sums = [
        "abalance) FROM pgbench_accounts",
        "bbalance) FROM pgbench_branches",
        "delta) FROM pgbench_history",
      ];
      const [first, ...others] = await Promise.all(
        sums.map((sum) => outputOf(...sql(address, `SELECT sum(${sum}`))),
      );
      assert.match(first!, /\d/);
      assert.deepEqual(others, [first, first]);
      await outputOf(`${bin}/pg_amcheck`, "--install-missing", "--heapallindexed", url(address));
      return numbersIn(await outputOf(...sql(address, "SELECT id FROM ids")));
    },
  });
});

test("git", async () => {
  const own = scratchFolder();
  const git = ["git", "-C", own, "-c", "user.name=test", "-c", "user.email=test@example.com"] as const;
  const url = (address: string) => `git://${address}:${Port.forwarded}/repo`;
  await outputOf(...git, "init");
  const tree = (await outputOf(...git, "write-tree")).trim();
  await survivesItsOwners({
    script: `git init -q --bare repo; git -C repo config core.fsync none; exec git daemon --reuseaddr --listen=127.0.0.1 --port=${Port.command} --export-all --enable=receive-pack --base-path=.`,
    async write(address, id) {
      const commit = (await outputOf(...git, "commit-tree", "-m", String(id), tree)).trim();
      return (await attempt(...git, "push", url(address), `${commit}:refs/heads/${id}`)) !== null;
    },
    async read(address) {
      const clone = scratchFolder();
      await outputOf("git", "clone", "--mirror", url(address), clone);
      await outputOf("git", "-C", clone, "fsck", "--strict");
      return numbersIn(await outputOf("git", "-C", clone, "log", "--all", "--format=%s"));
    },
  });
});

test("Verdaccio, an npm registry in Node.js, with uploaded packages", async () => {
  const config = join(scratchFolder(), "config.json");
  const url = (address: string, path: string) => `http://${address}:${Port.forwarded}/${path}`;
  const archiveOf = (id: number) => Buffer.alloc(20_000, `package ${id}`);
  const tried: number[] = [];
  const packages = { "**": { access: "$all", publish: "$all" } };
  writeFileSync(
    config,
    JSON.stringify({
      storage: "VOLUME",
      packages,
      uplinks: {},
      web: { enable: false },
      log: { type: "stdout", level: "warn" },
    }),
  );
  await survivesItsOwners({
    script: `sed "s|VOLUME|$0|" ${config} >${config}.yaml; exec ${await fromNpm("verdaccio", "6.10.4")} --config ${config}.yaml --listen 127.0.0.1:${Port.command}`,
    async write(address, id) {
      const name = `package-${id}`;
      const bytes = archiveOf(id);
      const dist = {
        shasum: createHash("sha1").update(bytes).digest("hex"),
        tarball: url(address, `${name}/-/${name}-1.0.0.tgz`),
      };
      const body = JSON.stringify({
        name,
        "dist-tags": { latest: "1.0.0" },
        versions: { "1.0.0": { name, version: "1.0.0", dist } },
        _attachments: { [`${name}-1.0.0.tgz`]: { data: bytes.toString("base64"), length: bytes.length } },
      });
      tried.push(id);
      const request = {
        method: "PUT",
        headers: { "content-type": "application/json" },
        body,
        signal: AbortSignal.timeout(5000),
      };
      return fetch(url(address, name), request).then(
        ({ status }) => status === 201,
        () => false,
      );
    },
    async read(address) {
      const kept = [];
      for (const id of tried) {
        const manifest = await (await fetch(url(address, `package-${id}`))).text();
        if (!manifest.includes('"latest"')) continue;
        const archive = await fetch(url(address, `package-${id}/-/package-${id}-1.0.0.tgz`));
        if (archiveOf(id).equals(Buffer.from(await archive.arrayBuffer()))) kept.push(id);
      }
      return kept;
    },
  });
});
