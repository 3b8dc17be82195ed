// The object that `createDatabase` returns: a replica without commands, and the ways to its SQL.

import type { EmbeddedReplica } from "../../library/for-products/replicas.js";
import {
  type CheckedListenOptions,
  checkListenOptions,
  type DatabaseListener,
  MOST_ANSWER_BYTES,
} from "../../sql/api/listen-options.js";
import type { Backend } from "../../sql/hrana/backend.js";
import { fetchOf, prismaFetchOf } from "../../sql/hrana/fetch.js";
import { HranaService } from "../../sql/hrana/service.js";
import { applyPrismaMigrations, type Migrator } from "../../sql/migrations/prisma-migrations.js";
import { checkExclusiveWork } from "../../sql/writers/nesting.js";
import type { ReplicatedDatabase } from "./replicated-database.js";

/** `Given` is what exclusive work is called with. */
export interface DatabaseParts<Given extends unknown[]> {
  readonly backend: Backend;
  readonly migrator: Migrator;
  /** For the calls of this process. */
  readonly maxStreams: number;
  exclusively<T>(work: (...given: Given) => T | PromiseLike<T>): Promise<T>;
  listen(options: CheckedListenOptions): Promise<DatabaseListener>;
  /** Closes the replica too. */
  close(): Promise<void>;
}

type Facade<Given extends unknown[]> = Pick<DatabaseParts<Given>, "exclusively"> & ReplicatedDatabase;

export function facadeOf<Command, Result, Given extends unknown[]>(
  replica: EmbeddedReplica<Command, Result, never, never>,
  parts: DatabaseParts<Given>,
): Facade<Given> {
  const { backend, migrator, maxStreams } = parts;
  const service = new HranaService(backend, { maxAnswerBytes: MOST_ANSWER_BYTES, maxStreams });
  const listeners = new Set<DatabaseListener>();
  const closeListeners = () => Promise.all([...listeners].map((listener) => listener.close()));
  void replica.crashed.then(closeListeners);
  const close = async (): Promise<void> => {
    await Promise.all([parts.close(), closeListeners()]);
  };
  const chained =
    (method: "on" | "once" | "off"): Facade<Given>["on"] =>
    (name, listener) => {
      replica[method](name, listener);
      return database;
    };
  const database: Facade<Given> = {
    ...withoutCommands(replica),
    fetch: fetchOf(service),
    prismaFetch: prismaFetchOf(service),
    async exclusively<T>(work: (...given: Given) => T | PromiseLike<T>) {
      checkExclusiveWork(work);
      return parts.exclusively(work);
    },
    applyPrismaMigrations: (folder) => applyPrismaMigrations(migrator, folder),
    async listen(given) {
      const listener = await parts.listen(checkListenOptions(given));
      listeners.add(listener);
      if (!backend.replica.isOpen) await listener.close();
      backend.replica.checkOpen();
      return listener;
    },
    on: chained("on"),
    once: chained("once"),
    off: chained("off"),
    close,
    [Symbol.asyncDispose]: close,
  };
  return database;
}

function withoutCommands<Replica extends object>(replica: Replica): Replica {
  const hidden = ["propose", "proposeAll", "read", "watch", "applied", "resetTime", "commands", "queries"];
  return Object.fromEntries(Object.entries(replica).filter(([name]) => !hidden.includes(name))) as Replica;
}
