// `synod/database`: SQLite as it is, replicated by its pages, for any ORM.

export type { DatabaseFetch } from "../sqlite/database/hrana/fetch-type.js";
export type { DatabaseListener, ListenOptions } from "../sqlite/database/listen-options.js";
export { extractDatabase } from "./extract-database.js";
export {
  type DatabaseOptions,
  type ExclusiveConnection,
  openDatabase,
  type ReplicatedDatabase,
} from "./open-database.js";
