// `npm run test:etcd [-- PART...]`: compares Synod with a real etcd, and uses it with clients that were written for
// etcd. It needs Go, to build etcd.
import { parseArgs } from "node:util";
import { runGoClient } from "../go/client/run.js";
import { etcdProgram } from "../support/go-programs.js";
import { helpIfAsked } from "../support/help.js";
import { growAndShrink, type MemberTool, replaceEach } from "../system/cluster/changing-members.js";
import { runClientCases } from "./client.js";
import { compareClients, compareServers } from "./compare.js";
import { runEtcd3Cases } from "./etcd3.js";
import { compareGateways } from "./gateway.js";
import { testMigration } from "./migration.js";
import { releases } from "./releases.js";
import { testRoundTrips } from "./round-trip.js";
import { Tally } from "./tally.js";
import { testTools } from "./tools.js";
import { compareUsers } from "./users.js";
import { compareVerbs } from "./verbs.js";
import { testWatches } from "./watches.js";

interface Part {
  readonly name: string;
  readonly what: string;
  /** Left out with `--quick`. */
  readonly isSlow?: true;
  readonly run: (isQuick: boolean) => Promise<Pick<Tally, "passed" | "failed">>;
}

async function testMembers(): Promise<Tally> {
  const tool: MemberTool = { command: [etcdProgram("etcdctl")], canReplace: false };
  const tally = new Tally();
  await tally.run("etcdctl member: 1, 3, 5 and 3 members under load", () => growAndShrink(tool));
  await tally.run("etcdctl member: each disk is lost and replaced under load", () => replaceEach(tool));
  return tally;
}

/** The longest ones come first, because two run at a time. */
const PARTS: readonly Part[] = [
  { name: "synod", what: "the commands of `synod` against etcd, compared with etcdctl", run: compareClients },
  {
    name: "go",
    what: "etcd's Go client, with members that are killed",
    isSlow: true,
    run: () => runGoClient(null),
  },
  {
    name: "migration",
    what: "`synod migrate`, `snapshot restore` and `snapshot extract` with the data of etcd",
    run: testMigration,
  },
  {
    name: "back",
    what: "random histories, moved from etcd to Synod and back; SEED chooses others",
    run: testRoundTrips,
  },
  { name: "client", what: "`synod/client` with etcd", run: runClientCases },
  { name: "etcdctl", what: "etcdctl against Synod, compared with etcd", run: compareServers },
  {
    name: "members",
    what: "etcdctl's `member` commands under load, with members that are killed",
    isSlow: true,
    run: testMembers,
  },
  {
    name: "gateway",
    what: "random requests to the JSON gateway, compared with etcd; SEED chooses others",
    run: (isQuick) => compareGateways(isQuick ? 3_000 : 30_000),
  },
  {
    name: "users",
    what: "random users, roles and requests of these users, compared with etcd; SEED chooses others",
    run: (isQuick) => compareUsers(isQuick ? 1_500 : 15_000),
  },
  {
    name: "verbs",
    what: "the commands and flags of `synod`, compared with etcdctl and etcdutl",
    run: compareVerbs,
  },
  { name: "etcd3", what: "the npm package etcd3", run: runEtcd3Cases },
  {
    name: "tools",
    what: "mirrors, interactive watches and the performance check of etcdctl",
    isSlow: true,
    run: testTools,
  },
  {
    name: "watches",
    what: "1,000 watches while each member is killed; random steps, after which watches must be told the same as by etcd",
    isSlow: true,
    run: testWatches,
  },
];

const USAGE = `npm run test:etcd -- [--quick] [PART...]

Runs these parts, or only the given ones:
${PARTS.map(({ name, what }) => `  ${name.padEnd(10)}${what}`).join("\n")}

Options:
  --quick   send fewer requests, use no earlier releases of etcd, and leave out ${PARTS.filter(
    ({ isSlow }) => isSlow,
  )
    .map(({ name }) => name)
    .join(", ")}`;

const LANES = 2;

interface Choice {
  readonly parts: readonly Part[];
  readonly isQuick: boolean;
}

/** Throws an `Error` if the arguments are invalid. */
function chooseParts(): Choice {
  const { values, positionals } = parseArgs({
    options: { quick: { type: "boolean" } },
    allowPositionals: true,
  });
  const unknown = positionals.find((word) => !PARTS.some(({ name }) => name === word));
  if (unknown !== undefined) {
    throw new Error(`${unknown} is not one of the parts ${PARTS.map(({ name }) => name).join(", ")}`);
  }
  const isQuick = values.quick === true;
  const isChosen = ({ name, isSlow }: Part): boolean =>
    positionals.length > 0 ? positionals.includes(name) : !isQuick || !isSlow;
  return { parts: PARTS.filter(isChosen), isQuick };
}

async function run({ parts, isQuick }: Choice): Promise<number> {
  // A build would hold up the parts that are running.
  etcdProgram("etcd");
  etcdProgram("etcdctl");
  etcdProgram("etcdutl");
  if (parts.some(({ run }) => run === testMigration || run === testRoundTrips)) releases(isQuick);
  const all = new Tally();
  const waiting = [...parts];
  const work = async (): Promise<void> => {
    for (let part = waiting.shift(); part !== undefined; part = waiting.shift()) {
      const start = performance.now();
      const ended = await part.run(isQuick);
      const seconds = ((performance.now() - start) / 1000).toFixed(0);
      console.log(`${part.name}: ${ended.passed} passed, ${ended.failed} failed, ${seconds} s`);
      all.passed += ended.passed;
      all.failed += ended.failed;
    }
  };
  await Promise.all(Array.from({ length: LANES }, work));
  // Also in the format of Node's test runner, which `.ci/run` adds up.
  console.log(`\npass ${all.passed}\nfail ${all.failed}\n${all.passed} passed, ${all.failed} failed`);
  return all.failed === 0 ? 0 : 1;
}

/** Returns what is wrong with the arguments as a string. */
function partsOrFault(): Choice | string {
  try {
    return chooseParts();
  } catch (error) {
    return (error as Error).message;
  }
}

helpIfAsked(USAGE);
const parts = partsOrFault();
if (typeof parts === "string") {
  console.error(`Error: ${parts}`);
  console.error(`Usage: ${USAGE}`);
  process.exitCode = 2;
} else {
  process.exitCode = await run(parts);
}
