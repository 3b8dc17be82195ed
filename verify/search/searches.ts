// The table of all searches, with what each suite runs of them. `test/ci/parts.ts` shares the suite `ci` among CI's
// core and its shifts. That suite has whole campaigns, and `nightly` has only new seeds.
import type { ScenarioFiles } from "../sim/cli/search.js";
import type { Search } from "./search.js";

/** Whoever starts a suite provides the driver that its name asks for. */
export const SUITES = ["check", "ci", "ci-better-sqlite3", "nightly", "nightly-better-sqlite3"] as const;
export type Suite = (typeof SUITES)[number];

interface Listing {
  readonly what: string;
  /** The options of each run in a suite. */
  readonly suites: Partial<Record<Suite, readonly string[]>>;
  /** It has real processes or threads, so CI must not starve it, and a seed may not repeat a failure. */
  readonly usesRealTime?: true;
}

interface Seeded extends Listing {
  /** Its own folder, and the others outside src/ from which it imports. */
  readonly folders: readonly string[];
  readonly hasScenarioFiles?: true;
  /** For a search whose seeds are so short that a planted bug may take more of them than usual. */
  readonly maxSeedsPerBug?: number;
  /** Only on demand, since a search may need a driver that this Node.js lacks. */
  load(files?: ScenarioFiles): Promise<Search>;
}

/** It does not consist of independent seeds, and so has options of its own. */
interface Program extends Listing {
  readonly program: string;
}

/** SEED=N repeats a night. */
const TONIGHT = Number(process.env.SEED ?? Math.floor(Date.now() / 1000));

function newSeeds(count: number): string {
  const first = TONIGHT % 100_000_000;
  return `--seeds ${first}-${first + count}`;
}

const SEEDED = {
  cluster: {
    what: "the protocol, the log and the store on five replicas, under all faults",
    folders: ["verify/sim"],
    load: async (files) => (await import("../sim/cli/search.js")).clusterSearch({ ...files, leases: false }),
    hasScenarioFiles: true,
    suites: { check: ["--seeds 1-30"], ci: ["--seeds 1-400"], nightly: ["--hours 1"] },
  },
  leases: {
    what: "the same with leader leases, and clocks that drift up to the bound",
    folders: ["verify/sim"],
    load: async (files) => (await import("../sim/cli/search.js")).clusterSearch({ ...files, leases: true }),
    hasScenarioFiles: true,
    suites: { check: ["--seeds 1-5"], ci: ["--seeds 1-300"], nightly: ["--hours 0.5"] },
  },
  walks: {
    what: "the bare core of the protocol, with any order of messages, crashes and leaders",
    folders: ["verify/sim", "verify/walks", "test/core"],
    load: async () => (await import("../walks/search.js")).search,
    maxSeedsPerBug: 2000,
    suites: { check: ["--seeds 1-100"], ci: ["--seeds 1501-1700"], nightly: [newSeeds(5000)] },
  },
  server: {
    what: "the whole member of the etcd server, with features drawn at random",
    folders: ["verify/archive", "verify/server", "verify/sim", "verify/world"],
    load: async () => (await import("../server/search.js")).search,
    suites: { check: ["--seeds 1-30"], ci: ["--seeds 1-300"], nightly: [newSeeds(5000)] },
  },
  client: {
    what: "synod/client against that server",
    folders: ["verify/client", "verify/server", "verify/sim", "verify/world"],
    load: async () => (await import("../client/search.js")).search,
    suites: { check: ["--seeds 1-10"], ci: ["--seeds 1-80"], nightly: [newSeeds(2000)] },
  },
  deploys: {
    what: "a jsonMachine with edited commands and wrong clocks",
    folders: ["verify/archive", "verify/deploys", "verify/server", "verify/sim", "verify/world"],
    load: async () => (await import("../deploys/search.js")).search,
    suites: { check: ["--seeds 1-10"], ci: ["--seeds 1-300"], nightly: [newSeeds(3000)] },
  },
  archive: {
    what: "the archive of the log, beside restored and copied clusters",
    folders: ["verify/archive"],
    load: async () => (await import("../archive/search.js")).search,
    suites: { check: ["--seeds 1-30"], ci: ["--seeds 1-200"], nightly: [newSeeds(5000)] },
  },
  store: {
    what: "the server's store on real lmdb, against a model",
    folders: ["verify/sim", "verify/store"],
    load: async () => (await import("../store/search.js")).search,
    usesRealTime: true,
    suites: { check: ["--seeds 1-100"], ci: ["--seeds 1-100"], nightly: [newSeeds(1000)] },
  },
  "store-crashes": {
    what: "a power failure before each sync of a defragmentation",
    folders: ["verify/chaos", "verify/crash-states"],
    load: async () => (await import("../crash-states/store/search.js")).search,
    usesRealTime: true,
    suites: { ci: ["--seeds 1-2"], nightly: [newSeeds(50)] },
  },
  database: {
    what: "openDatabase against native SQLite",
    folders: ["verify/archive", "verify/database", "verify/sim", "verify/sqlite", "verify/world"],
    load: async () => (await import("../database/sql/search.js")).search,
    suites: { check: ["--seeds 1-5"], ci: ["--seeds 1-100"], nightly: [newSeeds(1000)] },
  },
  pages: {
    what: "its replicated file against an array of bytes",
    folders: ["verify/database", "verify/sim", "verify/world"],
    load: async () => (await import("../database/pages/search.js")).search,
    suites: { check: ["--seeds 1-5"], ci: ["--seeds 1-100"], nightly: [newSeeds(1000)] },
  },
  volume: {
    what: "the files and the owners of a volume on that database, against a model",
    folders: ["verify/database", "verify/sim", "verify/volume", "verify/world"],
    load: async () => (await import("../volume/search.js")).search,
    suites: { check: ["--seeds 1-3"], ci: ["--seeds 1-200"], nightly: [newSeeds(500)] },
  },
  sqlite: {
    what: "named commands and createDatabase against plain SQLite",
    folders: ["verify/sqlite"],
    load: async () => (await import("../sqlite/search.js")).search,
    suites: {
      check: ["--seeds 1-10"],
      ci: ["--seeds 1-160"],
      "ci-better-sqlite3": ["--seeds 131-140"],
      nightly: [newSeeds(2000)],
      "nightly-better-sqlite3": [newSeeds(500)],
    },
  },
  sessions: {
    what: "only the part of sqlite that has createDatabase",
    folders: ["verify/sqlite"],
    load: async () => (await import("../sqlite/sessions/search.js")).search,
    suites: {},
  },
  objects: {
    what: "objects against a model",
    folders: ["verify/archive", "verify/objects", "verify/server", "verify/sim", "verify/world"],
    load: async () => (await import("../objects/search.js")).search,
    suites: {
      check: ["--seeds 1-10"],
      ci: ["--seeds 1-100"],
      nightly: [newSeeds(2000)],
      "nightly-better-sqlite3": [newSeeds(500)],
    },
  },
  shards: {
    what: "the same with shards, on nodes that come and go",
    folders: ["verify/archive", "verify/objects", "verify/server", "verify/sim", "verify/world"],
    load: async () => (await import("../objects/shards/search.js")).search,
    suites: {
      check: ["--seeds 1-5"],
      ci: ["--seeds 1-60"],
      nightly: [newSeeds(1000)],
      "nightly-better-sqlite3": [newSeeds(250)],
    },
  },
  "shard-trials": {
    what: "a new sharded cluster under a single fault, such as a full disk or a lost zone",
    folders: ["verify/archive", "verify/objects", "verify/server", "verify/sim", "verify/world"],
    load: async () => (await import("../objects/shards/trial-search.js")).search,
    suites: { ci: ["--seeds 1-70"], nightly: [newSeeds(1000)] },
  },
  packs: {
    what: "the database of objects against a map",
    folders: ["verify/packs"],
    load: async () => (await import("../packs/search.js")).search,
    suites: {
      check: ["--seeds 1-10"],
      ci: ["--seeds 1-100"],
      nightly: [newSeeds(2000)],
      "nightly-better-sqlite3": [newSeeds(500)],
    },
  },
} satisfies Record<string, Seeded>;

const PROGRAMS = {
  "crash-states": {
    what: "recovery from each state that a power failure may leave",
    program: "../crash-states/main.js",
    suites: { check: ["--states 1000"], ci: ["--states 6000", "--planted"], nightly: [`--seed ${TONIGHT}`] },
  },
  chaos: {
    what: "real processes that are killed on a faulty disk",
    program: "../chaos/main.js",
    usesRealTime: true,
    suites: {
      ci: ["--cycles 60 --seed 1"],
      nightly: [`--seed ${TONIGHT}`, `--seed ${TONIGHT} --small-log --quick-scrub`],
    },
  },
  bitflips: {
    what: "flipped bits in the stores of a running cluster",
    program: "../bitflips/main.js",
    usesRealTime: true,
    suites: { nightly: [`--flips 1000 --seed ${TONIGHT}`] },
  },
  fuzz: {
    what: "generated and damaged input for the client and peer ports",
    program: "../fuzz/main.js",
    usesRealTime: true,
    suites: {
      ci: ["--planted --seed 1 --rounds 2000"],
      nightly: [`--seed ${TONIGHT} --seconds 600`, `--planted --seed ${TONIGHT}`],
    },
  },
  grid: {
    what: "damage to logs and snapshots in all combinations",
    program: "../grid/main.js",
    suites: { ci: [""] },
  },
} satisfies Record<string, Program>;

export type SeededName = keyof typeof SEEDED;
export type SearchName = SeededName | keyof typeof PROGRAMS;

export const SEARCHES: ReadonlyMap<string, Seeded | Program> = new Map(
  Object.entries({ ...SEEDED, ...PROGRAMS }),
);

export function isSeeded(name: string): name is SeededName {
  return Object.hasOwn(SEEDED, name);
}

export function seeded(name: SeededName): Seeded {
  return SEEDED[name];
}

/** Whether a file outside src/ can change the runs of a search. All of them use the runner and the dice. */
export function isPartOfSearch(name: SeededName, path: string): boolean {
  if (path.endsWith(".test.ts")) return false;
  // The cluster of these searches has checks of its own, and tests share it.
  if (path.startsWith("test/support/page-")) return seeded(name).folders.includes("verify/database");
  const folders = [...seeded(name).folders, "verify/search"];
  return /^verify\/[^/]+$/.test(path) || folders.some((folder) => path.startsWith(`${folder}/`));
}

/** The arguments of `npm run sim` for each run of these searches in a suite. */
export function runsOf(suite: Suite, names: Iterable<string> = SEARCHES.keys()): string[] {
  return [...names].flatMap((name) =>
    (SEARCHES.get(name)?.suites[suite] ?? []).map((options) => `${name} ${options}`.trim()),
  );
}
