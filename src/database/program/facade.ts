// The object that `openDatabase` returns.
import { checkListenOptions } from "../../sql/api/listen-options.js";
import { fetchOf, prismaFetchOf } from "../../sql/hrana/fetch.js";
import { applyPrismaMigrations } from "../../sql/migrations/prisma-migrations.js";
import { checkExclusiveWork } from "../../sql/writers/nesting.js";
import { HOW_TO_GROW } from "../border/setup.js";
import type { ReplicatedDatabase } from "./api.js";
import { betterSqlite3Of, Database } from "./better-sqlite3/database.js";
import type { FileNames } from "./file-names.js";
import { Listeners } from "./listeners.js";
import { watch } from "./live-query.js";
import type { ProgramSide } from "./program-side.js";
import { sqlite3Of } from "./sqlite3/module.js";
import type { SyncAccess } from "./sync/node-sync.js";
import { checkWatch } from "./watch-options.js";

export function facadeOf(
  program: ProgramSide,
  sync: () => SyncAccess,
  isLone: boolean,
  fileNames: FileNames,
): ReplicatedDatabase {
  const { replica, service, exclusive } = program;
  const { remote } = replica;
  const ports = new Listeners(replica);
  void remote.crashed.then(() => ports.close());
  const close = async (): Promise<void> => {
    await Promise.all([program.close(), ports.close()]);
  };
  const database: ReplicatedDatabase = {
    ...remote.forwarded,
    ...(isLone && { addMember: refuseMember }),
    started: () => remote.started(),
    ready: (options) => remote.ready(options),
    crashed: remote.crashed,
    snapshot: () => remote.snapshot(),
    lead: (work) => program.lead(work),
    status: () => replica.status(),
    members: () => remote.readings.members,
    measurements: () => remote.readings.measurements,
    fetch: fetchOf(service),
    prismaFetch: prismaFetchOf(service),
    sqlite3: sqlite3Of(program, fileNames),
    connectSync(options) {
      if (typeof options === "string")
        throw new TypeError("connectSync takes no file name, because the data is in dataDir: leave it out");
      return new Database(sync(), options);
    },
    betterSqlite3: betterSqlite3Of(sync, fileNames),
    async exclusively(work) {
      checkExclusiveWork(work);
      return exclusive.run((shared) => work({ fetch: fetchOf(shared) }));
    },
    applyPrismaMigrations: (folder) => applyPrismaMigrations(exclusive.prismaMigrator, folder),
    catchUp: () => program.catchUp(),
    watch(query, options = {}) {
      checkWatch(query, options);
      return watch(replica, query, options.tables ?? null, options.signal);
    },
    listen: async (options) => ports.listen(checkListenOptions(options)),
    on(name, listener) {
      remote.listeners.add(name, listener);
      return database;
    },
    once(name, listener) {
      remote.listeners.add(name, listener, true);
      return database;
    },
    off(name, listener) {
      remote.listeners.remove(name, listener);
      return database;
    },
    close,
    [Symbol.asyncDispose]: close,
  };
  return database;
}

async function refuseMember(): Promise<never> {
  throw new TypeError(`this database has no port for other replicas: ${HOW_TO_GROW}`);
}
