// `npm run test:programs [-- PROGRAM...]`: runs programs that were written for etcd against three real members, and
// kills and pauses the members. All run at the same time, each on its own cluster, because they mostly wait.
import { parseArgs } from "node:util";
import { currentRelease } from "../etcd/releases.js";
import { etcdProgram } from "../support/go-programs.js";
import { helpIfAsked } from "../support/help.js";
import { backups } from "./backups/backups.js";
import { haproxy } from "./haproxy.js";
import { jetcd } from "./jetcd/jetcd.js";
import { kubernetes } from "./kubernetes/kubernetes.js";
import { moveKubernetes } from "./moving/kubernetes.js";
import { movePatroni } from "./moving/patroni.js";
import { patroni } from "./patroni/patroni.js";
import { grpcio } from "./python/grpcio.js";
import { openstack } from "./python/openstack.js";
import { robustness } from "./robustness.js";
import { seaweedfs } from "./seaweedfs.js";
import { shells } from "./shells.js";
import { type Program, Trial, type TrialOptions } from "./trial.js";

/** `robustness` is first, because its build blocks this process. */
const PROGRAMS: readonly Program[] = [
  robustness,
  kubernetes,
  patroni,
  openstack,
  grpcio,
  haproxy,
  jetcd,
  seaweedfs,
  backups,
  shells,
  moveKubernetes,
  movePatroni,
];

const USAGE = `npm run test:programs -- [--quick] [--etcd] [PROGRAM...]

Runs these programs, or only the given ones:
${PROGRAMS.map(({ name, what }) => `  ${name.padEnd(17)}${what}`).join("\n")}

Options:
  --quick   run the short form of each that has one
  --etcd    run them against etcd, as a control`;

interface Choice {
  readonly programs: readonly Program[];
  readonly isQuick: boolean;
  readonly isControl: boolean;
}

/** Ends the process if the arguments are invalid. */
function readArguments(): Choice {
  try {
    const { values, positionals } = parseArgs({
      options: { quick: { type: "boolean", default: false }, etcd: { type: "boolean", default: false } },
      allowPositionals: true,
    });
    const names = PROGRAMS.map(({ name }) => name);
    const unknown = positionals.find((word) => !names.includes(word));
    if (unknown !== undefined) throw new Error(`${unknown} is not one of the programs ${names.join(", ")}`);
    const programs = PROGRAMS.filter(({ name, hasNoShortForm }) =>
      positionals.length === 0 ? !(values.quick && hasNoShortForm) : positionals.includes(name),
    );
    return {
      programs: programs.filter(({ hasNoControl }) => !(values.etcd && hasNoControl)),
      isQuick: values.quick,
      isControl: values.etcd,
    };
  } catch (error) {
    console.error(`Error: ${(error as Error).message}\nUsage: ${USAGE}`);
    process.exit(2);
  }
}

async function tryProgram(
  program: Program,
  options: TrialOptions,
): Promise<{ passed: number; failed: number }> {
  const trial = new Trial(program.name, options);
  try {
    await program.run(trial);
    return { passed: trial.passed, failed: 0 };
  } catch (error) {
    console.log(`\n${program.name}:`, error, "\n");
    return { passed: trial.passed, failed: 1 };
  } finally {
    await trial.end();
  }
}

helpIfAsked(USAGE);
const { programs, isQuick, isControl } = readArguments();
const etcd = isControl ? etcdProgram("etcd") : null;
// A build would hold up the programs that are running.
if (programs.some((program) => program.hasNoControl && program !== backups)) currentRelease();
const results = await Promise.all(programs.map((program) => tryProgram(program, { etcd, isQuick })));
const passed = results.reduce((sum, result) => sum + result.passed, 0);
const failed = results.reduce((sum, result) => sum + result.failed, 0);
// Also in the format of Node's test runner, which `.ci/run` adds up.
console.log(`\npass ${passed}\nfail ${failed}\n${passed} passed, ${failed} failed`);
process.exitCode = failed === 0 ? 0 : 1;
