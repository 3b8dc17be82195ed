// jetcd, etcd's client for Java, with all members as its endpoints. The steps themselves are in Steps.java.
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { ROOT } from "../../support/checkout.js";
import { start } from "../../support/process.js";
import { scratchFolder } from "../../support/scratch-folder.js";
import { findProgram } from "../find-program.js";
import { startSecuredCluster } from "../secured-cluster.js";
import {
  duringRollingRestart,
  FAULTS,
  othersServe,
  type Program,
  type Trial,
  whileMemberIs,
} from "../trial.js";

const FOLDER = join(ROOT, "test/programs/jetcd");
const ADVICE = "install Java 25 and Maven 3.10";

/** Returns their class path. */
async function fetchLibraries(): Promise<string> {
  const file = join(scratchFolder(), "class-path");
  const args = ["--batch-mode", "--quiet", "dependency:build-classpath", `-Dmdep.outputFile=${file}`];
  await start(findProgram("mvn", ADVICE), args, { cwd: FOLDER }).succeeded();
  return readFile(file, "utf8");
}

async function run(trial: Trial): Promise<void> {
  const program = ["--source", "25", "--class-path", await fetchLibraries(), join(FOLDER, "Steps.java")];
  const { cluster, urls, user, files } = await startSecuredCluster(trial, "java");
  const args = [...program, urls.join(","), user.name, user.password, files.ca, files.cert, files.key];
  const java = start(findProgram("java", ADVICE), args, { input: "" });
  trial.atEnd(() => java.stop());
  let calls = 0;
  const call = (...names: string[]): Promise<string> => {
    calls += names.length;
    java.process.stdin!.write(`${names.join("\n")}\n`);
    return java.line(`call ${calls} returned`);
  };

  await trial.step("keys and transactions, only within its prefix", () => call("useKeys"));
  await trial.step("a watch, a lease and a lock", () => call("watchAndLock", "write", "hasLostNothing"));
  for (const fault of FAULTS) {
    await trial.step(`the leader is ${fault}: the lock stays, and no event is lost`, async () => {
      const leader = await cluster.leader();
      await whileMemberIs(fault, cluster, leader, async () => {
        await othersServe(cluster, leader);
        // It would wait for a paused member.
        if (fault === "killed") await call("write");
      });
      await call("write", "hasLostNothing");
    });
  }
  await trial.step("a rival gets the lock once it is released", () => call("passLock"));
  // etcd makes no such promise.
  if (trial.etcd !== null) return;
  await trial.step("no put fails or is repeated in a rolling restart", async () => {
    await duringRollingRestart(cluster, () => call("write"));
    await call("hasLostNothing");
  });
}

export const jetcd: Program = { name: "jetcd", what: "etcd's client for Java", hasNoShortForm: true, run };
