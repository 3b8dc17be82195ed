// The layout as data: what each folder may import from other folders, from npm and from the platform.
// docs/internals/architecture.md shows it, and `tidy.test.ts` fails on any other import.
import { readText } from "../support/checkout.js";

export interface Layout {
  /**
   * What a folder may import besides itself. Every folder of src/ is here, from the top down, followed by the folders
   * that may import less than the one they are in.
   */
  readonly imports: Readonly<Record<string, readonly string[]>>;
  /**
   * What is in a folder, from the top down: each part may import those after it. Files that are not listed are on top,
   * where no part may import them.
   */
  readonly order: Readonly<Record<string, readonly string[]>>;
  /**
   * For a folder whose parts call each other both ways, in place of `order`: its files from the top down. A file has
   * the first rank with a pattern that fits, and may import that rank and those after it. A pattern is a file or a
   * folder, in which `*` stands for any part of a name.
   */
  readonly ranks: Readonly<Record<string, readonly (readonly string[])[]>>;
  /** The only files that may import each folder `legacy`, which reads what only old releases have written. */
  readonly legacy?: Readonly<Record<string, readonly string[]>>;
  /** The folders in which each package may be imported. */
  readonly packages: Readonly<Record<string, string | readonly string[]>>;
  /** Folders without Node.js modules, clocks, timers, randomness or console. They import only each other. */
  readonly pure: readonly string[];
}

const words = (text: string): string[] => text.split(" ");
const inSource = (text: string): string[] => words(text).map((name) => `src/${name}`);

const IN_ANY_THREAD = "database/tasks database/engine database/blocks sql library/for-products runtime base";
const IN_ANY_COMMAND =
  "cli/stored cli/daemon cli/variables.ts cli/format cli/failures.ts library transport base";

export const LAYOUT: Layout = {
  imports: {
    "src/cli": inSource(
      "volume server objects database sqlite/products.ts sqlite/shared sql client library playground transport base",
    ),
    "src/status-page": inSource("library/admin playground/page"),
    "src/volume": inSource(
      "database/index.ts database/product.ts database/offline database/program/supervisor-api.ts library/for-products transport/tls/peer-tls.ts base",
    ),
    "src/server": inSource("library/for-products transport paxos base"),
    "src/testing": inSource("objects library playground paxos runtime base"),
    "src/objects": inSource("sqlite/shared library/for-products paxos runtime base"),
    "src/drizzle": inSource("sqlite/named-commands library/for-products base"),
    "src/database": inSource("sql library/for-products runtime base"),
    "src/sqlite": inSource("sql library/for-products runtime base"),
    "src/sql": inSource("library/for-products runtime base"),
    "src/client": inSource("transport runtime base"),
    "src/index.ts": inSource("library transport/tls base"),
    "src/library": inSource("transport/tls paxos runtime base"),
    "src/playground": inSource("paxos base"),
    "src/transport": inSource("runtime base"),
    "src/paxos": inSource("base"),
    "src/runtime": [],
    "src/base": [],
    // The commands of one product import nothing of another.
    "src/cli/etcd": inSource(`server client cli/playground playground ${IN_ANY_COMMAND}`),
    "src/cli/volume": inSource(`volume database sql/queries cli/run cli/recovery ${IN_ANY_COMMAND}`),
    "src/cli/run": inSource(`volume database ${IN_ANY_COMMAND}`),
    "src/cli/sql": inSource(`volume/store/schema.ts database sql cli/recovery ${IN_ANY_COMMAND}`),
    "src/cli/recovery": inSource(`volume database ${IN_ANY_COMMAND}`),
    "src/cli/stored": inSource("server/wording.ts cli/failures.ts library base"),
    "src/cli/daemon": inSource(
      "database/program/api.ts sql/api/listen-options.ts cli/variables.ts cli/format cli/failures.ts library transport/tls base",
    ),
    "src/cli/format": inSource("cli/failures.ts library base"),
    "src/sqlite/named-commands": inSource("sqlite/shared sql library/for-products runtime base"),
    // Each of these runs in a thread of its own, so none imports another.
    "src/database/program": inSource(`database/border ${IN_ANY_THREAD}`),
    "src/database/replica": inSource(`database/border ${IN_ANY_THREAD}`),
    "src/database/client": inSource(`database/program database/border ${IN_ANY_THREAD}`),
    "src/database/worker": inSource(IN_ANY_THREAD),
    "src/server/kv": inSource("library/for-products transport/proto base"),
    "src/library/machine": inSource("base"),
    "src/library/wal": inSource("library/wire library/faults paxos base"),
    "src/library/wire": inSource("library/faults paxos base"),
    "src/library/faults": inSource("paxos base"),
  },
  order: {
    src: words(
      "cli status-page volume server testing objects drizzle database sqlite sql client index.ts library playground transport paxos runtime base",
    ),
    "src/cli": words(
      "snapshot copy-back offline admin volume run etcd sql recovery playground stored daemon variables.ts format failures.ts",
    ),
    "src/cli/etcd": words("dev migrate serve client print"),
    "src/cli/run": words("mount command system"),
    "src/volume": words("forward ownership offline copy fuse files store"),
    "src/server": words("member etcd inspect backup lmdb kv wording.ts"),
    "src/server/etcd": words("metrics listener services auth calls"),
    "src/server/kv": words(
      "machine.ts watch expiry requests persistence legacy reads state records sizes.ts",
    ),
    "src/objects": words("offline shards node object-machine.ts legacy machine store"),
    "src/objects/shards": words(
      "threads assembly.ts sharded-node.ts readiness.ts status.ts hub.ts shard-options.ts data-form.ts metrics.ts backups placement routing host mesh wording.ts",
    ),
    "src/database": words("offline salvage client program replica worker border tasks engine blocks"),
    "src/database/replica": words("serving sessions workers pages"),
    "src/database/replica/pages": words("pages.ts proposing machine.ts store.ts plain-files.ts state saved"),
    "src/database/blocks": words("sharing changes files free-list.ts sizes.ts blocks.ts"),
    "src/sqlite": words("named-commands create-database shared"),
    "src/sqlite/create-database": words("sessions machine statements"),
    "src/sqlite/shared": words("state migrations files native text"),
    "src/sql": words("api hrana writers migrations queries files text"),
    "src/client": words("coordination store calls connection api"),
    "src/library": words(
      "for-products offline threads rewind.ts create-replica.ts check-replica.ts admin api node replica wal wire faults machine",
    ),
    "src/library/node": words(
      "rewind backup s3 directory network cluster-mode.ts node-clock.ts random-hex.ts",
    ),
    "src/library/replica": words(
      "discovery custom reception.ts replica.ts engine startup peers leadership members snapshots health time state calls status.ts ports.ts replica-config.ts sizes.ts",
    ),
    "src/playground": words("page model"),
    "src/transport": words("sockets grpc http2 tls proto"),
    "verify/server": words("clients checks situations.ts"),
    "verify/sim": words("cli runs trials faults world observer history"),
  },
  ranks: {
    "src/paxos": [
      words("index.ts"),
      words("teaching"),
      words("paxos.ts"),
      words("dispatch.ts turn.ts describe.ts legacy"),
      // An extension's steps may prepare, propose or step down, so they are above the steps of Paxos.
      words("extensions/*/*steps.ts"),
      words("steps"),
      // The steps of Paxos call these, so they cannot call back.
      words("extensions/*/hooks.ts"),
      words("state.ts"),
      words("roles extensions"),
      words("cluster"),
      words("terms"),
    ],
  },
  legacy: {
    "src/cli/etcd/serve/legacy": inSource("cli/etcd/serve/serve-command.ts"),
    "src/objects/legacy": inSource("objects/object-machine.ts"),
    "src/library/machine/legacy": inSource("library/machine/named-machine.ts"),
    "src/paxos/legacy": inSource("paxos/paxos.ts"),
    "src/server/kv/legacy": inSource(
      "server/kv/persistence/loader.ts server/kv/persistence/stored-state-reader.ts",
    ),
  },
  packages: {
    "@node-rs/crc32": "src/cli",
    commander: "src/cli",
    "csv-parse": "src/cli",
    "ffi-rs": "src/cli",
    pino: "src/cli",
    "pino-pretty": "src/cli",
    "string-width": "src/cli",
    yaml: "src/cli",
    "prom-client": ["src/cli/daemon", "src/cli/run", "src/server/etcd"],
    "drizzle-orm": "src/drizzle",
    lmdb: "src/server",
    bcryptjs: "src/server/etcd/auth",
    jose: "src/server/etcd/auth",
    ws: "src/server/etcd",
    preact: ["src/playground/page", "src/status-page"],
    "@preact/signals": ["src/playground/page", "src/status-page"],
    "age-encryption": "src/library/node/backup",
    aws4fetch: "src/library/node/s3",
    asn1js: "src/transport/tls",
    pkijs: "src/transport/tls",
    "@bufbuild/protobuf": "src/transport/proto",
  },
  // The compiler checks these without the types of Node.js.
  pure: (JSON.parse(readText("tsconfig.pure.json")) as { include: string[] }).include,
};

/** The formatter limits code to 110 columns; comments may be slightly longer. */
export const MAX_COLUMNS = 120;
/** For lines with a string in them: sentences are not split, so that they can be searched for. */
export const MAX_TEXT_COLUMNS = 200;

/** Generated code: only its imports are checked. */
export const GENERATED = /^src\/transport\/proto\/gen\//;

/** Allowed uses of the platform (`path word`) in pure folders, with the reason for each. */
export const PLATFORM_USES: Readonly<Record<string, string>> = {
  "src/library/machine/another-time.ts Date": "shows machines under test another time, and reads none itself",
  "src/library/machine/another-time.ts globalThis": "as Date",
  "src/library/machine/copy.ts Date": "a state or a result may hold dates; no clock is read",
  "src/library/machine/differing-paths.ts Date": "a state or an answer may hold dates; no clock is read",
  "src/library/machine/another-locale.ts Date": "shows machines under test another time zone",
  "src/library/machine/recording/cloning.ts globalThis":
    "lets commands use structuredClone where there is one",
  "src/library/machine/legacy/recording.ts Date": "a state may hold dates; no clock is read",
  "src/library/machine/storable.ts Date": "a state may hold dates; no clock is read",
  "src/library/machine/storable.ts globalThis": "a state may hold Node's Buffer where there is one",
  "src/library/machine/state-reader.ts Date": "a state may hold dates; no clock is read",
  "src/library/machine/state-writer.ts Date": "a state may hold dates; no clock is read",
  "src/base/cancel.ts globalThis": "looks up a type where the platform's types are installed, and no value",
  "src/base/crc32.ts globalThis": "takes Node's zlib where there is one, for speed; works without",
  "src/base/latin1.ts globalThis": "takes Node's Buffer where there is one, for speed; works without",
  "src/base/utf8.ts TextEncoder":
    "standard in Node.js and browsers, and much faster than our own for long texts",
  "src/base/utf8.ts TextDecoder": "as TextEncoder",
};
