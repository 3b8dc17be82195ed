// The settings that long-running commands share, with etcd's names and their defaults.
import { type Given, setting } from "./settings.js";

function onOrOff<Name extends string>(name: Name, description: string) {
  return { ...setting(name, "value", description), isSwitch: true } as const;
}

export const DISCOVERY_SETTINGS = [
  {
    ...setting(
      "cluster-size",
      "number",
      "with --discover: how many members the cluster has; that many form it, and later ones join",
    ),
    isNumber: true,
  },
  setting(
    "replace-after",
    "duration",
    "with --discover: remove a member that has been unreachable this long, once a new one has joined",
  ),
] as const;

export const BACKUP_SETTINGS = [
  setting(
    "backup-dir",
    "dir",
    "directory or s3://bucket/prefix for scheduled backups, which one member takes for the cluster (default: none)",
  ),
  setting("backup-interval", "duration", "time between scheduled backups, at least 1s", "1h"),
  {
    ...setting("backup-keep", "number", "how many scheduled backups to keep in the directory", "24"),
    isNumber: true,
  },
  setting(
    "backup-log-interval",
    "duration",
    "also archive the log this often, such as every 10s, for point-in-time recovery with synod snapshot rewind (default: no archive)",
  ),
  setting(
    "backup-recipient",
    "keys",
    "age public keys to encrypt scheduled backups for, separated by commas (default: none)",
  ),
] as const;

export const LOG_SETTINGS = [
  setting("log-level", "level", "minimum level to log: debug, info, warn or error", "info"),
  setting("log-format", "format", "json or console (default: console on a terminal, otherwise json)"),
] as const;

export const TLS_SETTINGS = [
  setting(
    "cert-file",
    "file",
    "certificate to present to clients, with its intermediate CAs; required for https:// URLs",
  ),
  setting("key-file", "file", "private key of --cert-file"),
  setting("trusted-ca-file", "file", "trusted CAs; clients must present a certificate signed by one of them"),
  onOrOff("client-cert-auth", "take a certificate's common name as its user; needs --trusted-ca-file"),
  setting("client-crl-file", "file", "revocation list (CRL) for client certificates, PEM or DER"),
  setting(
    "client-cert-allowed-hostname",
    "names",
    "host names; a client's certificate must be valid for one of them",
  ),
  onOrOff("auto-tls", "generate a certificate for clients at startup; they cannot verify it"),
  setting(
    "peer-cert-file",
    "file",
    "certificate to present to other members, valid for this member's host; required for https:// URLs",
  ),
  setting("peer-key-file", "file", "private key of --peer-cert-file"),
  setting("peer-trusted-ca-file", "file", "trusted CAs for the members' certificates"),
  onOrOff("peer-client-cert-auth", "no effect: members always verify each other's certificates"),
  setting(
    "peer-client-cert-file",
    "file",
    "certificate to present when connecting to another member, instead of --peer-cert-file",
  ),
  setting("peer-client-key-file", "file", "private key of --peer-client-cert-file"),
  setting("peer-crl-file", "file", "revocation list (CRL) for members' certificates"),
  setting("peer-cert-allowed-cn", "names", "common names; a member's certificate must have one of them"),
  setting(
    "peer-cert-allowed-hostname",
    "names",
    "host names; a member's certificate must be valid for one of them",
  ),
  onOrOff(
    "peer-skip-client-san-verification",
    "let members connect whose certificate is not valid for their address",
  ),
  onOrOff(
    "peer-auto-tls",
    "encrypt traffic between members with a certificate generated at startup; anyone can connect",
  ),
  setting(
    "peer-secret-file",
    "file",
    "in place of certificates: a secret that all members share, for TLS between them",
  ),
  setting(
    "peer-secret",
    "secret",
    "the shared secret itself; prefer the environment variable, because other users can see command lines",
  ),
  onOrOff(
    "peer-allow-plaintext",
    "while migrating a cluster to TLS: also talk to members that do not use it yet",
  ),
  setting("tls-min-version", "version", "lowest TLS version: TLS1.2 or TLS1.3", "TLS1.2"),
  setting("tls-max-version", "version", "highest TLS version: TLS1.2 or TLS1.3", "TLS1.3"),
  setting(
    "cipher-suites",
    "names",
    "allowed cipher suites by their Go or IANA names, such as TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256",
  ),
] as const;

export const SHARED_SETTINGS = [...DISCOVERY_SETTINGS, ...BACKUP_SETTINGS, ...LOG_SETTINGS, ...TLS_SETTINGS];

export type SharedName = (typeof SHARED_SETTINGS)[number]["name"];

export type SharedSettings = Pick<ReadonlyMap<SharedName, Given>, "get" | "has">;
