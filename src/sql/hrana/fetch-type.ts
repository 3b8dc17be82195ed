// The type of `fetch`, also for programs that have neither the types of Node.js nor those of browsers.

/** The platform's `fetch`, which `@libsql/client` takes as an option. */
export type DatabaseFetch = typeof globalThis extends { fetch: infer Fetch }
  ? Fetch
  : (request: never) => Promise<unknown>;
