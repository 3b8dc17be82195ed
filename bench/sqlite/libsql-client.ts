// `@libsql/client`, from the packages that the tests of the ORMs install.
import { createRequire } from "node:module";

export type Statement = string | { sql: string; args: unknown[] };

export interface Executor {
  execute(statement: Statement): Promise<{ rows: Record<string, number>[] }>;
}

export interface Client extends Executor {
  executeMultiple(script: string): Promise<void>;
  transaction(mode: "write"): Promise<Executor & { commit(): Promise<void> }>;
}

export function clientOn(packages: string, fetch: unknown): Client {
  const { createClient } = createRequire(`${packages}/`)("@libsql/client/http");
  return createClient({ url: "http://synod", fetch, concurrency: 1000 });
}
