// A replica that cannot use its data directory says which path is in the way, and what to do.
import assert from "node:assert/strict";
import { chmodSync, chownSync, mkdirSync, readdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { freePorts } from "../../../../test/support/free-port.js";
import { scratchFolder } from "../../../../test/support/scratch-folder.js";
import { createReplica, jsonMachine } from "../../../index.js";
import { fileErrorIn, fileSentence, ofDataDirectory } from "./file-errors.js";

const NOBODY = 65534;
const isRoot = process.getuid!() === 0;

/** Why a replica does not start in `below`, after `spoil` has changed an empty folder. */
async function refusal(below: string, spoil: (folder: string) => void): Promise<string> {
  const folder = scratchFolder();
  const members = { 1: `127.0.0.1:${await freePorts([0])}` };
  // Root may do anything, so this changes to another user.
  if (isRoot) {
    chownSync(folder, NOBODY, NOBODY);
    process.seteuid!(NOBODY);
  }
  try {
    spoil(folder);
    const before = readdirSync(folder);
    const machine = jsonMachine({ initial: {}, apply: () => 0, query: () => 0 });
    const replica = createReplica({ id: 1, members, dataDir: join(folder, below), machine });
    replica.on("fault", () => {});
    const error = await replica.started().then(
      () => null,
      (reason: Error) => reason,
    );
    await replica.close();
    assert.equal(error?.name, "DataDirectoryError", error?.stack);
    assert.deepEqual(readdirSync(folder), before);
    return error.message.replaceAll(folder, "DIR");
  } finally {
    if (isRoot) process.seteuid!(0);
  }
}

for (const [name, mode] of [
  ["identity", "000"],
  ["log-0000000001", "400"],
  ["reserve", "400"],
  ["store/data.mdb", "400"],
] as const) {
  test(`${name} with mode ${mode}`, async () => {
    const told = await refusal(".", (folder) => {
      mkdirSync(join(folder, "store"));
      if (name !== "identity") writeFileSync(join(folder, "identity"), "");
      writeFileSync(join(folder, name), "", { mode });
    });
    const cause = `permission denied to user \\S+, because DIR/${name} has owner \\S+ and mode ${mode}`;
    assert.match(told, new RegExp(`^DIR/${name}: ${cause}; .*: chmod -R u\\+rwX DIR/$`));
  });
}

test("a directory above that cannot be written", async () => {
  const told = await refusal("var/my data", (folder) => {
    mkdirSync(join(folder, "var"));
    chmodSync(join(folder, "var"), 0o555);
  });
  assert.match(
    told,
    /because DIR\/var has owner \S+ and mode 555; .*install -d -m 700 -o \S+ 'DIR\/var\/my data'$/,
  );
});

test("no recursive command is advised for a directory with other files", async () => {
  let lib = "";
  const told = await refusal("lib", (folder) => {
    lib = join(folder, "lib");
    mkdirSync(join(lib, "postgresql"), { recursive: true });
    chmodSync(lib, 0o555);
  });
  chmodSync(lib, 0o755);
  assert.match(told, /mode 555; it contains other files, so give Synod a directory of its own$/);
});

test("a directory in place of a file, and links that lead nowhere", async () => {
  for (const name of ["identity", "reserve"]) {
    const told = await refusal(".", (folder) => mkdirSync(join(folder, name)));
    assert.match(told, new RegExp(`^DIR/${name} is a directory, but must be a file: move it away`));
  }
  const link = (to: string) => (folder: string) => symlinkSync(to, join(folder, "link"));
  for (const below of ["link", "link/data"]) {
    assert.match(
      await refusal(below, link("gone")),
      /DIR\/link is a link to gone, which does not exist: mount/,
    );
  }
  assert.match(await refusal("link", link("link")), /^DIR\/link .* links form a loop/);
});

test("errors without a path name the directory, and errors of other files and of the network are left alone", () => {
  const failed = (code: string, syscall: string, path?: string) =>
    Object.assign(new Error(`${code}: failed`), { code, syscall }, path && { path });
  assert.match(fileSentence(failed("EROFS", "open", "/d/lock"), "/d"), /^\/d\/lock: .* read-only; mount it/);
  assert.match(ofDataDirectory(failed("EIO", "fsync"), "/d").message, /^\/d: EIO: failed; check the disk/);
  const other = failed("ENOENT", "open", "/data/of/the/machine");
  assert.equal(ofDataDirectory(other, "/d"), other);
  assert.equal(fileErrorIn(failed("EACCES", "listen")), null);
});
