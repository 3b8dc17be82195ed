// Real programs on a real mount. It needs root and FUSE.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { ROOT } from "../support/checkout.js";
import { scratchFolder } from "../support/scratch-folder.js";
import { withMounted } from "./mounted.js";

const LISTING =
  "find . -printf '%p %y %m %U:%G %n %i %s %T@ %l\\n' | sort | od -c; find . -type f -size -9M | sort | xargs -d '\\n' cat | cksum";

test("every kind of file is the same for the next owner", async () => {
  const dataDir = scratchFolder();
  const before = await withMounted(dataDir, ({ shell }) =>
    shell(`
      cp -a ${JSON.stringify(join(ROOT, "src/paxos"))} tree; diff -r ${JSON.stringify(join(ROOT, "src/paxos"))} tree
      mkdir many; touch many/{1..700}; test $(ls many | wc -l) = 700
      echo text >$'\\xff\\n'; ln $'\\xff\\n' hard; ln -s nowhere soft; mkfifo fifo
      python3 -c 'import socket; socket.socket(socket.AF_UNIX).bind("socket")'
      truncate -s 1T sparse; echo end >>sparse; head -c 5M /dev/urandom >large
      chown 12:34 hard; chmod 2750 tree; touch -d '1960-01-02 03:04:05.123456789' hard
      sync .; ${LISTING}`),
  );
  await withMounted(dataDir, async ({ shell }) => {
    assert.equal(await shell(LISTING), before);
    assert.equal(await shell("tail -c 4 sparse; TZ=UTC stat -c %s sparse"), `end\n${2 ** 40 + 4}\n`);
    assert.equal(await shell("rm -r ./*; ls -A"), "");
  });
});

test("a file that is open stays readable without a name, and old bytes never reappear", () =>
  withMounted(scratchFolder(), async ({ shell }) => {
    assert.equal(await shell("echo kept >a; exec 3<a; rm a; sync .; ls; cat <&3"), "kept\n");
    const regrown = "yes | head -c 20M >b; truncate -s 1 b; truncate -s 20M b; echo x >>b";
    assert.equal(await shell(`${regrown}; dd if=b iflag=direct bs=64K status=none | tr -d '\\0'`), "yx\n");
  }));

test("git, and SQLite in each journal mode, find their files intact after a takeover", async () => {
  const dataDir = scratchFolder();
  const sqlite = (code: string): string =>
    `for mode in delete truncate persist wal; do python3 -c 'import sqlite3, sys; db = sqlite3.connect(sys.argv[1], isolation_level=None); ${code}' $mode; done`;
  await withMounted(dataDir, ({ shell }) =>
    shell(`
      git init -q repo; cp -r ${JSON.stringify(join(ROOT, "src/base"))} repo; git -C repo add .
      git -C repo -c user.name=test -c user.email=test@example.com commit -qm first; git -C repo gc -q
      ${sqlite('db.execute("PRAGMA journal_mode = " + sys.argv[1]); db.execute("CREATE TABLE t (a)"); [db.execute("INSERT INTO t VALUES (randomblob(3000))") for _ in range(30)]')}`),
  );
  await withMounted(dataDir, async ({ shell }) => {
    assert.equal(await shell("git -C repo fsck --strict; git -C repo status --short"), "");
    const checked = sqlite(
      'print(*db.execute("SELECT *, (SELECT count(*) FROM t) FROM pragma_integrity_check").fetchone())',
    );
    assert.equal(await shell(checked), "ok 30\n".repeat(4));
  });
});

test("a program that still uses the mount does not keep it, and gets an error", async () => {
  const { path, child } = await withMounted(scratchFolder(), async ({ path }) => {
    const child = spawn("bash", ["-c", 'cd "$0"; echo in; read; echo lost >file', path]);
    await once(child.stdout, "data");
    return { path, child };
  });
  assert.ok(!readFileSync("/proc/mounts", "utf8").includes(path));
  child.stdin.end("\n");
  assert.match(await text(child.stderr), /Transport endpoint is not connected/);
});

test("a process that exits without unmounting ends, and leaves no mount", async () => {
  const script = `
    const { withMounted } = await import(${JSON.stringify(new URL("mounted.js", import.meta.url))});
    await withMounted(${JSON.stringify(scratchFolder())}, async ({ path, shell }) => {
      console.log(path, await shell("ls"));
      process.exit(7);
    }, ${JSON.stringify(scratchFolder())});`;
  const child = spawn(process.execPath, ["--input-type=module", "--eval", script]);
  const [path, [status]] = await Promise.all([text(child.stdout), once(child, "exit")]);
  assert.equal(status, 7);
  assert.ok(!readFileSync("/proc/mounts", "utf8").includes(path.trim()));
});
