// Checks the settings for tokens, passwords and the audit log.

import { type Given, isOn } from "../../daemon/settings.js";
import { UsageError } from "../../failures.js";
import { parseDuration } from "../../format/go-duration.js";
import type { SettingName } from "./settings.js";

export interface JwtPlan {
  /** Where it was set. */
  readonly source: string;
  readonly method: string;
  /** Files. At least one is given. */
  readonly privateKey: string | undefined;
  readonly publicKey: string | undefined;
  readonly ttlMs: number;
}

export interface AuthPlan {
  readonly bcryptCost: number;
  readonly tokenTtlMs: number;
  /** Null: simple tokens. */
  readonly jwt: JwtPlan | null;
  readonly hasCertificateUsers: boolean;
  readonly auditLog: Given;
}

const JWT_OPTIONS = ["sign-method", "priv-key", "pub-key", "ttl"];
const JWT_METHOD = /^([HREP]S(256|384|512)|EdDSA)$/;
const TEN_YEARS = 10 * 365 * 86_400;

/** Throws `UsageError`. */
export function planAuth(get: (name: SettingName) => Given): AuthPlan {
  const certificates = get("client-cert-auth");
  return {
    bcryptCost: wholeNumber(get("bcrypt-cost"), 4, 31),
    // As in etcd, 0 stands for the default.
    tokenTtlMs: 1000 * (wholeNumber(get("auth-token-ttl"), 0, TEN_YEARS) || 300),
    jwt: jwtOf(get("auth-token")),
    hasCertificateUsers: certificates.text !== "" && isOn(certificates),
    auditLog: get("audit-log"),
  };
}

function wholeNumber({ text, source }: Given, least: number, most: number): number {
  const number = /^\d+$/.test(text) ? Number(text) : -1;
  if (number >= least && number <= most) return number;
  throw new UsageError(`${source} must be a whole number from ${least} to ${most}, not "${text}"`);
}

function jwtOf({ text, source }: Given): JwtPlan | null {
  const [kind, ...parts] = text.split(",");
  if (kind === "simple" || text === "") return null;
  if (kind !== "jwt") throw new UsageError(`${source} must be simple or jwt,OPTIONS, not "${kind}"`);
  const options = new Map<string, string>();
  for (const part of parts) {
    const [, name = part, value] = /^(.*?)=(.+)$/.exec(part) ?? [];
    if (value === undefined || !JWT_OPTIONS.includes(name) || options.has(name)) {
      throw new UsageError(
        `${source}: cannot use "${name}"; give each of ${JWT_OPTIONS.join(", ")} at most once, as NAME=VALUE`,
      );
    }
    options.set(name, value);
  }
  const [method = "", privateKey, publicKey, ttl = "5m"] = JWT_OPTIONS.map((name) => options.get(name));
  if (!JWT_METHOD.test(method)) {
    throw new UsageError(`${source} needs a sign-method: EdDSA, or RS, PS, ES or HS with 256, 384 or 512`);
  }
  if ((privateKey ?? publicKey) === undefined)
    throw new UsageError(`${source} needs priv-key=FILE or pub-key=FILE`);
  const ttlMs = parseDuration(ttl) ?? 0;
  if (ttlMs <= 0) throw new UsageError(`${source}: ttl must be a duration such as 10m, not "${ttl}"`);
  return { source, method, privateKey, publicKey, ttlMs };
}
