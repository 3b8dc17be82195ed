// Runs the commands of docs/etcd-server/disaster-drill.md as they are, as a user without rights who has only a release.
import { chmodSync, chownSync, copyFileSync, cpSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { blocksOf } from "../support/document-examples.js";
import { etcdProgram } from "../support/go-programs.js";
import { scratchFolder } from "../support/scratch-folder.js";
import { followPage } from "../support/shell-page.js";
import { NOBODY, RELEASE } from "./support/release.js";

test("The disaster drill can be followed to the end", { timeout: 400_000 }, async (t) => {
  const home = scratchFolder();
  const programs = scratchFolder();
  cpSync(RELEASE, home, { recursive: true });
  chownSync(home, NOBODY.uid, NOBODY.gid);
  for (const name of ["etcd", "etcdctl"] as const) copyFileSync(etcdProgram(name), join(programs, name));
  chmodSync(programs, 0o755);
  const patient = {
    SYNOD_COMMAND_TIMEOUT: "60s",
    ETCDCTL_COMMAND_TIMEOUT: "60s",
    ETCDCTL_DIAL_TIMEOUT: "60s",
  };
  const env = { ...patient, HOME: home, PATH: `${programs}:/usr/bin:/bin` };
  const logs = () => readdirSync(home).filter((name) => /^m.*\.log$/.test(name));
  let isDone = false;
  t.after(() => {
    for (const name of isDone ? [] : logs()) t.diagnostic(`${name}:\n${readFileSync(join(home, name))}`);
  });
  await followPage(t, blocksOf("docs/etcd-server/disaster-drill.md", "sh").join(""), {
    cwd: home,
    env,
    user: NOBODY,
  });
  isDone = true;
});
