// Whether this process has a driver of native SQLite. Node.js 20 has none of its own.

export const HAS_SQLITE =
  (process.env.TEST_SQLITE_DRIVER ?? process.getBuiltinModule("node:sqlite")) !== undefined;
