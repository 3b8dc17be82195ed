// The settings of `synod run`. Those of the cluster and its backups are the same as for `synod sql serve`.

import { REPLICA_SETTINGS } from "../daemon/replica/settings.js";
import { type Setting, setting } from "../daemon/settings.js";

export const STANDARD_DATA_DIR = "volume.synod";

export const RUN_SETTINGS: readonly Setting[] = [
  setting("volume", "dir", "where the replicated directory is mounted; required, except with --never-own"),
  setting(
    "forward",
    "listen=target",
    "a port for clients and the command's own, as 0.0.0.0:8080=127.0.0.1:3000; can be repeated",
  ),
  setting("data-dir", "dir", "data directory, outside the volume", STANDARD_DATA_DIR),
  setting("user", "name", "as root: run the command as this user, or as user:group"),
  setting(
    "command-env",
    "file",
    "variables for the command alone, as in systemd's EnvironmentFile; read at each start",
  ),
  setting(
    "hostname",
    "name",
    "the command's host name on this machine (default: the one that the volume has recorded)",
  ),
  setting(
    "chdir",
    "dir",
    "the command's working directory; its links are resolved at each start (default: this one)",
  ),
  setting(
    "health-check",
    "url|line",
    "a URL that must answer with 2xx, 3xx, 401, 403 or 429, or a shell line that must succeed; clients wait until it has",
  ),
  setting(
    "health-timeout",
    "duration",
    "restart the command when --health-check has failed for so long",
    "30s",
  ),
  setting(
    "start-timeout",
    "duration",
    "stop a command that is not ready after so long, as a failure; allow for migrations and recovery (default: no limit)",
  ),
  setting("stop-signal", "signal", "the signal that asks the command to end", "SIGTERM"),
  setting(
    "cleanup",
    "line",
    "shell line that ends what the command has started elsewhere, such as a container; runs before and after it",
  ),
  {
    ...setting("keep-client-address", "", "as root: let the command see the address of each client"),
    isSwitch: true,
  },
  {
    ...setting(
      "never-own",
      "",
      "keep a copy and vote, but never run the command; this machine then needs no application and no FUSE",
    ),
    isSwitch: true,
  },
  setting(
    "failover-timeout",
    "duration",
    "how long the command may run without hearing from a majority",
    "5s",
  ),
  setting(
    "shutdown-timeout",
    "duration",
    "how long the command has to end after its stop signal, and its last answers to arrive",
    "10s",
  ),
  setting(
    "relay-port",
    "port",
    "port at which the other replicas pass on their clients (default: a free one)",
  ),
  setting("listen-admin-urls", "url", "URL for synod admin, the status page, health checks and metrics"),
  setting(
    "cert-file",
    "file",
    "certificate of the admin port, with its intermediate CAs; required for https://",
  ),
  setting("key-file", "file", "private key of --cert-file"),
  ...REPLICA_SETTINGS,
];
