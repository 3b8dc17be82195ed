// What the system denies a command ends in one sentence with the way out, or does not matter. It never ends in a crash.
import assert from "node:assert/strict";
import { execSync } from "node:child_process";
import { chmodSync, chownSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { PROGRAM } from "../../support/checkout.js";
import { freePorts } from "../../support/free-port.js";
import { type Running, start, startSynod, stopAll } from "../../support/process.js";
import { scratchFolder } from "../../support/scratch-folder.js";

const isRoot = process.getuid!() === 0;
/** Permissions apply to root too, once it has lost these capabilities. */
const UNPRIVILEGED = isRoot ? "setpriv --bounding-set -dac_override,-dac_read_search" : "";

const folder = scratchFolder();
const dataDir = join(folder, "data");
let clientUrl = "";
let serve: string[] = [];

/** `shell` is a command line, to which the program and its arguments are added. */
function synod(shell: string, args: readonly string[]): Running {
  return start("sh", ["-c", `${shell} "$@"`, "sh", process.execPath, PROGRAM, ...args]);
}

async function serves(shell: string, ...more: string[]): Promise<void> {
  const member = synod(shell, [...serve, ...more]);
  await member.line("ready");
  await startSynod(["put", "key", "value", "--endpoints", clientUrl]).succeeded();
  assert.equal(await member.stop("SIGTERM"), 0, member.output);
}

async function refusal(args: readonly string[]): Promise<string> {
  const command = synod(`exec ${UNPRIVILEGED}`, args);
  assert.equal(await command.ended, 1, command.output);
  assert.equal(command.lines.length, 1, command.output);
  return command.output.replaceAll(folder, "DIR");
}

before(async () => {
  const port = await freePorts([0, 1]);
  clientUrl = `http://127.0.0.1:${port}`;
  const urls = ["--listen-client-urls", clientUrl, "--listen-peer-urls", `http://127.0.0.1:${port + 1}`];
  serve = ["serve", "--data-dir", dataDir, ...urls];
});

after(stopAll);

test("with 4 GiB of address space, a member serves, and its directory can be checked", async () => {
  const limited = `ulimit -v ${4 << 20}; exec`;
  await serves(limited);
  assert.equal(await synod(limited, ["check", dataDir]).succeeded(), "ok");
});

test("a member whose log goes to a full disk serves", async () => {
  for (const format of ["json", "console"]) await serves("exec 2>/dev/full", "--log-format", format);
});

test("a data directory of another user is refused by every command, and the printed command corrects it", async () => {
  if (isRoot) chownSync(dataDir, 65534, 65534);
  else chmodSync(dataDir, 0);
  const backup = join(folder, "backup");
  const [ofServe, ...ofReaders] = await Promise.all(
    [
      serve,
      ["check", dataDir],
      ["status", join(dataDir, "below")],
      ["snapshot", "save", backup, "--data-dir", dataDir],
      ["snapshot", "restore", join(dataDir, "backup")],
    ].map(refusal),
  );
  const cause = /^Error: .*permission denied to user \S+, because DIR\/data has owner \S+ and mode \d+; /;
  assert.match(ofServe!, cause);
  for (const told of ofReaders) assert.match(told, new RegExp(`${cause.source}.*as a user who has access$`));
  execSync(ofServe!.split(": ").at(-1)!.replace("DIR", folder));
  await serves(`exec ${UNPRIVILEGED}`);
});

test("certificates and settings in a directory that cannot be entered", async () => {
  const closed = join(folder, "closed");
  mkdirSync(closed, { mode: 0o600 });
  const tls = ["--cert-file", join(closed, "a.crt"), "--key-file", join(closed, "a.key")];
  assert.match(
    await refusal([...serve, "--listen-client-urls", clientUrl.replace("http", "https"), ...tls]),
    /^Error: the certificate in DIR\/closed\/a.crt cannot be read \(EACCES\): .*enter the directories above it$/,
  );
  assert.match(
    await refusal([...serve, "--config-file", join(closed, "a.yaml")]),
    /^Error: --config-file DIR\/closed\/a.yaml cannot be read: .*because DIR\/closed has owner \S+ and mode 600; correct/,
  );
});
