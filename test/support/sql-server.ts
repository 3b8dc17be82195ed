// `synod sql serve` and `synod sql` as processes.
import { PROGRAM } from "./checkout.js";
import { freePort } from "./free-port.js";
import { type Running, run, startSynod } from "./process.js";
import { scratchFolder } from "./scratch-folder.js";

export const SQL_ENV = { SYNOD_TOKEN: "the-token-of-the-tests" };
export const WITH_TOKEN = { headers: { authorization: `Bearer ${SQL_ENV.SYNOD_TOKEN}` } };

export function startSqlServer(url: string, ...flags: string[]): Running {
  return startSynod(["sql", "serve", "--listen-client-urls", url, ...flags], {
    env: SQL_ENV,
    cwd: scratchFolder(),
  });
}

/** Resolves with the URL of a new database with one replica. */
export async function loneSqlServer(...flags: string[]): Promise<string> {
  const url = `http://127.0.0.1:${await freePort()}`;
  await startSqlServer(url, ...flags).line("ready");
  return url;
}

export function runSql(
  args: readonly string[],
  input = "",
  env: NodeJS.ProcessEnv = {},
): ReturnType<typeof run> {
  return run(process.execPath, [PROGRAM, "sql", ...args], { env: { ...SQL_ENV, ...env }, input });
}

/** Resolves with what the shell prints, or rejects with its error. */
export async function sql(...given: Parameters<typeof runSql>): Promise<string> {
  const { status, stdout, stderr } = await runSql(...given);
  if (status !== 0 || stderr !== "") throw new Error(`status ${status}: ${stderr}`);
  return stdout;
}
