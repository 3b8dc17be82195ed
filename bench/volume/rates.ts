// The same work on a volume, on GlusterFS and on the local disk. On the last two, the program has to sync each commit
// to lose nothing.
import { randomBytes } from "node:crypto";
import { chmodSync, existsSync, mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { freePort } from "../../test/support/free-port.js";
import { type Running, run, start } from "../../test/support/process.js";
import { scratchFolder } from "../../test/support/scratch-folder.js";
import { until } from "../../test/support/until.js";
import { amount, markdownTable, ratio } from "../markdown.js";
import { medianRound } from "../median.js";
import { startGluster } from "./gluster.js";
import { APPLICATION, ask, IDS, type Supervisors, seconds } from "./supervisors.js";

const ROUNDS = 3;
const MEASURE_MS = 3000;
const LARGE_MEBIBYTES = 64;
const SMALL_FILES = 1000;
const POSTGRES_VERSIONS = "/usr/lib/postgresql";
const AS_POSTGRES = ["setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups"];

interface Side {
  readonly folder: string;
  /** The words before a command that is to see that folder. */
  readonly enter: readonly string[];
  readonly port: number;
  /** Only a volume has another port for this. */
  readonly standbyPort: number;
  readonly postgres: { readonly own: number; readonly forwarded: number };
}

type Work = (side: Side) => Promise<number>;

async function rate(port: number, path: string, callers: number, ms = MEASURE_MS): Promise<number> {
  const since = performance.now();
  let done = 0;
  const call = async (): Promise<void> => {
    for (; performance.now() < since + ms; done += 1) await ask(port, path);
  };
  await Promise.all(Array.from({ length: callers }, call));
  return (done * 1000) / (performance.now() - since);
}

function startOn({ enter }: Pick<Side, "enter">, ...words: string[]): Running {
  const [program, ...args] = [...enter, ...words];
  return start(program!, args, { cwd: "/" });
}

async function plainSide(place: Pick<Side, "folder" | "enter">, started: Running[]): Promise<Side> {
  const port = await freePort();
  const postgres = await freePort();
  started.push(startOn(place, process.execPath, APPLICATION, place.folder, String(port), "plain", "FULL"));
  await until(() => ask(port, "/insert").then(Boolean, () => false));
  return { ...place, port, standbyPort: port, postgres: { own: postgres, forwarded: postgres } };
}

async function unpacking(): Promise<Work> {
  const source = scratchFolder();
  for (let i = 0; i < SMALL_FILES; i += 1) {
    mkdirSync(join(source, "tree", String(i % 50)), { recursive: true });
    writeFileSync(join(source, "tree", String(i % 50), String(i)), randomBytes(200 + ((i * 7919) % 8000)));
  }
  await start("tar", ["-cf", "tree.tar", "tree"], { cwd: source }).succeeded();
  const script = 'tar -C "$(mktemp -dp "$0")" -xf "$1" && sync "$0"';
  return async (side) =>
    SMALL_FILES /
    (await seconds(() =>
      startOn(side, "sh", "-c", script, side.folder, join(source, "tree.tar")).succeeded(),
    ));
}

/** The first round on each side starts its server. */
function pgbench(started: Running[]): Work {
  const bin = join(POSTGRES_VERSIONS, readdirSync(POSTGRES_VERSIONS).at(-1)!, "bin");
  const prepared = new Set<Side>();
  return async (side) => {
    const { own, forwarded } = side.postgres;
    const data = join(side.folder, "postgres");
    const url = (port: number): string => `postgresql://postgres@127.0.0.1:${port}/postgres`;
    if (!prepared.has(side)) {
      await startOn(side, "install", "-d", "-o", "postgres", "-m", "700", data).succeeded();
      await startOn(side, ...AS_POSTGRES, `${bin}/initdb`, "--no-sync", "-D", data).succeeded();
      started.push(
        startOn(
          side,
          ...AS_POSTGRES,
          `${bin}/postgres`,
          "-D",
          data,
          "-p",
          String(own),
          "-k",
          "",
          "-h",
          "127.0.0.1",
        ),
      );
      await until(async () => (await run(`${bin}/pg_isready`, ["-d", url(own)])).status === 0);
      await start(`${bin}/pgbench`, ["-i", "-s", "3", url(forwarded)]).succeeded();
      prepared.add(side);
    }
    const { stdout } = await run(`${bin}/pgbench`, ["-n", "-c", "8", "-T", "3", url(forwarded)]);
    return Number(/tps = ([\d.]+)/.exec(stdout)![1]);
  };
}

export async function printRates(supervisors: Supervisors): Promise<void> {
  const started: Running[] = [];
  const gluster = await startGluster();
  if (gluster === null) console.log("GlusterFS is left out: install glusterfs-server");
  try {
    const owner = await supervisors.settle();
    const volume: Side = {
      folder: supervisors.volume(owner),
      enter: [],
      port: supervisors.forwarded(owner),
      standbyPort: supervisors.forwarded((owner % IDS.length) + 1),
      postgres: supervisors.postgresPorts(owner),
    };
    const local = { folder: scratchFolder(), enter: [] };
    chmodSync(local.folder, 0o755);
    const peers = new Map<string, Side>();
    if (gluster !== null) peers.set("GlusterFS", await plainSide(gluster, started));
    peers.set("local disk", await plainSide(local, started));
    await compare(volume, peers, {
      "inserts, 1 caller": ({ port }) => rate(port, "/insert", 1),
      "inserts, 30 callers": ({ port }) => rate(port, "/insert", 30),
      "requests with five reads at a standby, beside a writer": async ({ port, standbyPort }) =>
        (await Promise.all([rate(standbyPort, "/read", 10), rate(port, "/insert", 1)]))[0],
      "small files unpacked": await unpacking(),
      "MiB of a large file": async ({ port }) => LARGE_MEBIBYTES / (await seconds(() => ask(port, "/large"))),
      ...(existsSync(POSTGRES_VERSIONS) && { "pgbench, 8 clients": pgbench(started) }),
    });
  } finally {
    await Promise.all(started.map((running) => running.stop("SIGINT")));
    await gluster?.running.stop("SIGKILL");
  }
}

/** Each row is the round with the median ratio to the first peer. */
async function compare(
  volume: Side,
  peers: ReadonlyMap<string, Side>,
  works: Readonly<Record<string, Work>>,
): Promise<void> {
  const sides = [volume, ...peers.values()];
  for (const { port } of sides) await rate(port, "/insert", 10, 6000);
  const rows: string[][] = [];
  for (const [name, measure] of Object.entries(works)) {
    const rounds: number[][] = [];
    for (let i = 0; i < ROUNDS; i += 1) {
      rounds.push([]);
      for (const side of sides) rounds[i]!.push(await measure(side));
    }
    const [own, ...others] = medianRound(rounds, ([first, second]) => first! / second!);
    rows.push([
      name,
      `${amount(own!)}/s`,
      ...others.flatMap((other) => [`${amount(other)}/s`, ratio(own! / other)]),
    ]);
  }
  console.log(
    markdownTable(["work", "volume", ...[...peers.keys()].flatMap((name) => [name, "ratio"])], rows).join(
      "\n",
    ),
  );
}
