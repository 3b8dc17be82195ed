// Environment variables for settings, and detection of misspelled ones.
import { similarName } from "./format/similar.js";

export type Environment = Readonly<Record<string, string | undefined>>;

/** Every setting can have Synod's or etcd's prefix. Synod's takes precedence. */
export type Prefix = "SYNOD_" | "ETCD_" | "ETCDCTL_";

/** Flags of client commands that can also be variables. */
export const CLIENT_SETTINGS: readonly string[] = [
  "endpoints",
  "command-timeout",
  "dial-timeout",
  "write-out",
  "cacert",
  "cert",
  "key",
  "user",
  "password",
  "auth-jwt-token",
  "insecure-skip-tls-verify",
  "insecure-transport",
  "keepalive-time",
  "keepalive-timeout",
  "max-recv-bytes",
  // Those of `synod sql`.
  "token",
  "token-file",
  "history-file",
  // Those of `synod admin`.
  "admin-token",
  "admin-token-file",
];

export function variableName(prefix: Prefix, setting: string): string {
  return prefix + setting.replaceAll("-", "_").toUpperCase();
}

/** Kubernetes and Docker set these in every container if there is a service named "synod" or "etcd". */
const OF_A_SERVICE = /_(?:SERVICE_HOST|SERVICE_PORT(?:_\w+)?|PORT|PORT_\d+_(?:TCP|UDP|SCTP)(?:_\w+)?)$/;

export interface StrayVariable {
  readonly name: string;
  /** The known setting that it resembles, if any. */
  readonly similar: string | null;
}

/** Returns variables with this prefix that are set but match none of the `settings`. */
export function strayVariables(
  environment: Environment,
  prefix: Prefix,
  settings: readonly string[],
): StrayVariable[] {
  const known = settings.map((setting) => variableName(prefix, setting));
  return Object.keys(environment)
    .filter((name) => name.startsWith(prefix) && !known.includes(name) && !OF_A_SERVICE.test(name))
    .map((name) => ({ name, similar: similarName(name, known) }));
}
