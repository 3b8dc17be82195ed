// Reads the keys for tokens and checks the audit log before the member starts, so that a mistake is reported at once.
import { appendFile, readFile } from "node:fs/promises";
import type { Logger } from "pino";
import type { AuthOptions } from "../../../server/etcd/api.js";
import { AuditLog } from "../../../server/etcd/auth/audit-log.js";
import type { TokenFormat } from "../../../server/etcd/auth/tokens.js";
import { CommandFailed } from "../../failures.js";
import type { AuthPlan, JwtPlan } from "./auth-settings.js";

/** Throws `CommandFailed` if a file cannot be used. */
export async function openAuth(
  { jwt, auditLog, bcryptCost: _, ...plain }: AuthPlan,
  logger: Pick<Logger, "warn">,
): Promise<Pick<AuthOptions, "audit"> & { optionsFor(clusterId: string): AuthOptions }> {
  const tokensFor = jwt && (await openJwt(jwt).catch(failWith(jwt.source)));
  let audit: AuthOptions["audit"];
  if (auditLog.text !== "") {
    const append = (text: string): Promise<void> => appendFile(auditLog.text, text, { mode: 0o600 });
    await append("").catch(failWith(auditLog.source));
    const log = new AuditLog(append, (text) => logger.warn({}, text));
    audit = (entry) => log.add(entry);
  }
  return { audit, optionsFor: (clusterId) => ({ ...plain, audit, tokens: tokensFor?.(clusterId) }) };
}

async function openJwt(plan: JwtPlan): Promise<(clusterId: string) => TokenFormat> {
  const { jwtKeysOf, jwtTokens } = await import("../../../server/etcd/auth/jwt.js");
  const read = (file: string | undefined) => (file === undefined ? undefined : readFile(file));
  const keys = await jwtKeysOf(plan.method, await read(plan.privateKey), await read(plan.publicKey));
  return (clusterId) => jwtTokens(keys, clusterId, plan.ttlMs);
}

function failWith(source: string): (error: Error) => never {
  return ({ message }) => {
    throw new CommandFailed(`${source} cannot be used: ${message}`);
  };
}
