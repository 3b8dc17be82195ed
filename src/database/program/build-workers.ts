// Frameworks also load an application's modules in short-lived workers: Next.js and SvelteKit in their builds, and
// `next dev` for each route with a parameter. A replica there would take the server's directory, or join production
// from a build machine. So they get a stand-in. Rule: what a module does to set its database up succeeds, and whatever
// would use data fails, because an empty database would be rendered into static pages.

const IN_NEXT =
  'next build or generateStaticParams. To render this route for each request, call "await connection()" of next/server before its query';
const IN_SVELTEKIT = `SvelteKit's build. To render this route for each request, give it "export const prerender = false"`;

export function isBuildWorker(): boolean {
  const { NEXT_PHASE, IS_NEXT_WORKER, SVELTEKIT_FORK } = process.env;
  return NEXT_PHASE === "phase-production-build" || IS_NEXT_WORKER === "true" || SVELTEKIT_FORK === "true";
}

function refuse(): never {
  throw new Error(
    `Synod does not start a replica in ${process.env.SVELTEKIT_FORK ? IN_SVELTEKIT : IN_NEXT}. ` +
      "Run migrations in database.exclusively(), which is skipped here. For data in static pages, use a client of synod sql serve",
  );
}

async function reject(): Promise<never> {
  refuse();
}

async function skip(): Promise<void> {}

function methodsOf(names: string, method: () => unknown): object {
  return Object.fromEntries(names.split(" ").map((name) => [name, method]));
}

/** Modules set pragmas, create tables and prepare statements when they are loaded. It can be called with `new`. */
function connectSync(): object {
  const statement: object = {
    ...methodsOf("pluck expand raw safeIntegers bind", () => statement),
    ...methodsOf("run get all iterate columns", refuse),
  };
  const connection: object = {
    ...methodsOf("exec function aggregate defaultSafeIntegers unsafeMode close", () => connection),
    pragma: (sql: string) => (sql.includes("=") ? [] : refuse()),
    prepare: () => statement,
    transaction: () =>
      Object.assign(() => refuse(), methodsOf("default deferred immediate exclusive", refuse), {
        async: async () => refuse(),
      }),
  };
  // Drizzle would take a plain object for its options.
  return Object.setPrototypeOf(connection, connectSync.prototype);
}

/** It has every property of a database. */
export function standIn() {
  const sqlite3 = { Database: refuse, verbose: (): object => sqlite3 };
  const itself = (): object => database;
  const database = {
    started: skip,
    ready: skip,
    crashed: new Promise<never>(() => {}),
    exclusively: skip,
    applyPrismaMigrations: async () => [],
    listen: async () => ({ url: "", close: skip }),
    lead: () => () => {},
    on: itself,
    once: itself,
    off: itself,
    close: skip,
    [Symbol.asyncDispose]: skip,
    fetch: reject,
    prismaFetch: reject,
    sqlite3,
    connectSync,
    betterSqlite3: connectSync,
    watch: refuse,
    status: refuse,
    measurements: refuse,
    members: refuse,
    catchUp: reject,
    snapshot: reject,
    transferLeadership: reject,
    addMember: reject,
    promoteMember: reject,
    removeMember: reject,
    updateMember: reject,
    changeQuorums: reject,
    changeLeaderLease: reject,
    changePriority: reject,
    keepState: reject,
  };
  return database;
}
