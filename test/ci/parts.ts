// The one list of what CI runs: a core for every commit, and shifts, which take turns. `parts.test.ts` fails if a file
// of tests, a search or a test program has no place here.
import type { SearchName } from "../../verify/search/searches.js";

/** Each has a function `need_NAME` in `.ci/install.sh`. */
export type Need =
  | "addons"
  | "chromium"
  | "compose"
  | "debootstrap"
  | "deploy"
  | "etcd_programs"
  | "firewall"
  | "fuse"
  | "go"
  | "venv"
  | "volume_programs"
  | "wine";

export interface Part {
  readonly needs: readonly Need[];
  /** Words are split at spaces, and no shell reads them. */
  readonly commands: readonly string[];
  /**
   * The beginnings of the paths of its tests, in which `*` stands for any text. If several match a file, the longest
   * counts. Quick tests need none, since `npm test` runs them all.
   */
  readonly tests: readonly string[];
  /** The table of searches has their seeds, in the suite `ci`. The longest come first, so that no core stays idle. */
  readonly searches: readonly SearchName[];
}

export const CORE: Part = {
  needs: ["firewall", "fuse"],
  commands: ["npm run check:read", "npm test"],
  tests: [
    "verify/*/regressions.",
    "test/format/released",
    // Rolling upgrades.
    "test/system/cluster/upgrade.test",
    "test/system/cluster/library-upgrade.test",
    "test/system/cluster/objects-upgrade.test",
    // Each product as real processes, which are killed under load.
    "test/volume/*.system.test",
    "test/system/cluster/faults.",
    "test/system/cluster/lost-majority.",
    "test/system/cli/sql-server.",
    "src/database/connect-sync.",
    "test/system/objects-kills.",
    "test/system/examples.",
    "test/system/readme-commands.",
  ],
  searches: ["cluster", "walks"],
};

export const SHIFTS = {
  protocol: {
    needs: [],
    commands: [],
    tests: ["src/paxos/", "test/core/", "verify/crash-states/", "verify/grid/", "verify/walks/"],
    searches: ["chaos", "crash-states", "leases", "grid"],
  },
  library: {
    needs: ["chromium", "wine"],
    commands: [
      "npm run mutants -- --sample",
      "npm run test:platforms",
      "npm run test:playground",
      "npm run test:site",
      "node dist/test/playground/chat.js",
      "node dist/test/playground/orders.js",
      "node dist/test/playground/status-page.js",
    ],
    tests: [
      "src/library/",
      "src/testing/",
      "test/cluster/",
      "test/system/cluster/leading.",
      "test/system/comment-examples.",
      "test/system/commonjs.",
      "test/system/custom-parts.",
      "test/system/embedding-examples.",
      "test/system/fake-timers.",
      "test/system/finished-calls.",
      "test/system/learning.",
      "test/system/package",
      "test/system/prepare-tree.",
      "test/system/process-state.",
      "test/system/shortages.",
      "test/system/slow-names.",
      "verify/explore/",
      "verify/mutants/",
      "verify/search/",
      "verify/sim/",
    ],
    searches: ["deploys", "archive"],
  },
  server: {
    needs: ["go"],
    commands: ["npm run test:etcd", "npm run test:h2spec"],
    tests: [
      "src/cli/",
      "src/server/",
      "src/transport/",
      "test/etcd-",
      "test/format/",
      "test/server/",
      "test/system/cli/",
      "test/system/client.",
      "test/system/cluster/",
      "test/system/getting-started.",
      "test/system/securing.",
      "test/system/undo-guide.",
      "verify/client/",
      "verify/fuzz/",
      "verify/server/",
      "verify/store/",
    ],
    searches: ["server", "client", "store", "store-crashes", "fuzz"],
  },
  programs: {
    needs: ["etcd_programs", "deploy"],
    commands: [
      "npm run test:programs",
      "npm run test:programs -- --etcd",
      "npm run test:release -- walk archive files",
      "npm run test:release -- memory kubernetes compose",
      "npm run test:release -- kubernetes-sql prometheus",
    ],
    tests: [],
    searches: [],
  },
  database: {
    needs: ["addons", "venv"],
    commands: [
      "npm run test:frameworks",
      ".ci/better-sqlite3 npm test -- src/sqlite/ src/drizzle/",
      ".ci/better-sqlite3 npm run sim -- --suite ci-better-sqlite3",
    ],
    tests: [
      "src/cli/copy-back/rows/",
      "src/cli/sql/",
      "src/database/",
      "src/drizzle/",
      "src/sqlite/",
      "test/copy-back/",
      "test/orms/",
      "test/system/cli/admin.",
      "test/system/cli/sql",
      "test/system/cluster/sqlite-",
      "test/system/database-",
      "test/system/drizzle.",
      "test/system/failed-release-guide.",
      "test/system/outbox.",
      "test/system/sqlite",
      "verify/chaos/sqlite-",
    ],
    searches: ["database", "sqlite", "pages"],
  },
  objects: {
    needs: ["addons"],
    commands: [".ci/better-sqlite3 npm test -- src/objects/"],
    tests: [
      "src/objects/",
      "src/testing/objects",
      "test/system/cluster/objects-",
      "test/system/objects-",
      "test/system/production-guide-with-objects.",
      "verify/objects/",
    ],
    searches: ["shards", "objects", "shard-trials", "packs"],
  },
  volume: {
    needs: ["fuse", "volume_programs"],
    commands: [],
    tests: ["test/volume/"],
    searches: ["volume"],
  },
  deployed: {
    needs: ["fuse", "compose", "debootstrap"],
    commands: [],
    tests: ["test/volume/deployed/"],
    searches: [],
  },
} satisfies Record<string, Part>;

export const PARTS: ReadonlyMap<string, Part> = new Map(Object.entries({ core: CORE, ...SHIFTS }));
