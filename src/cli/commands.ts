// Lists the commands of `synod`. Each is loaded only when it is used, so that client commands do not load the server.
import { Command } from "commander";
import { API_CLUSTER_VERSION, packageVersion } from "../server/etcd/calls/version.js";

interface CommandEntry {
  readonly name: string;
  readonly description: string;
  /** Which of the program's global flags (such as --endpoints) the command accepts: all client flags, or only these. */
  readonly programFlags: "all" | readonly string[];
  /** Its subcommands that accept all client flags nonetheless. */
  readonly clientCommands?: readonly string[];
  load(): Promise<Command>;
}

export function versionText(): string {
  return `synod version: ${packageVersion()}\nAPI version: ${API_CLUSTER_VERSION.replace(/\.\d+$/, "")}`;
}

export const COMMANDS: readonly CommandEntry[] = [
  {
    name: "put",
    description: "Stores a value under a key",
    programFlags: "all",
    load: async () => (await import("./etcd/client/kv-commands.js")).put(),
  },
  {
    name: "get",
    description: "Gets a key or a range of keys",
    programFlags: "all",
    load: async () => (await import("./etcd/client/kv-commands.js")).get(),
  },
  {
    name: "del",
    description: "Deletes a key or a range of keys",
    programFlags: "all",
    load: async () => (await import("./etcd/client/kv-commands.js")).del(),
  },
  {
    name: "txn",
    description: "Executes several requests as one transaction",
    programFlags: "all",
    load: async () => (await import("./etcd/client/txn-command.js")).txn(),
  },
  {
    name: "compaction",
    description: "Compacts the key history: revisions before the given one can no longer be read",
    programFlags: "all",
    load: async () => (await import("./etcd/client/kv-commands.js")).compaction(),
  },
  {
    name: "watch",
    description: "Prints changes to keys as they happen",
    programFlags: "all",
    load: async () => (await import("./etcd/client/watch-command.js")).watch(),
  },
  {
    name: "lease",
    description: "Grants, renews, lists and revokes leases",
    programFlags: "all",
    load: async () => (await import("./etcd/client/lease-commands.js")).lease(),
  },
  {
    name: "lock",
    description: "Holds a lock, or runs a command while holding it",
    programFlags: "all",
    load: async () => (await import("./etcd/client/lock-commands.js")).lock(),
  },
  {
    name: "elect",
    description: "Takes part in an election, or prints its leader",
    programFlags: "all",
    load: async () => (await import("./etcd/client/lock-commands.js")).elect(),
  },
  {
    name: "endpoint",
    description: "Shows the health and status of endpoints",
    programFlags: "all",
    load: async () => (await import("./etcd/client/cluster-commands.js")).endpoint(),
  },
  {
    name: "alarm",
    description: "Lists and clears the alarms of the members",
    programFlags: "all",
    load: async () => (await import("./etcd/client/alarm-commands.js")).alarm(),
  },
  {
    name: "defrag",
    description: "Defragments the endpoints' stores, releasing unused space to the file system",
    programFlags: "all",
    load: async () => (await import("./etcd/client/cluster-commands.js")).defrag(),
  },
  {
    name: "leader",
    description: "Shows and changes the leader's lease, and which member is preferred as leader",
    programFlags: "all",
    load: async () => (await import("./etcd/client/leader-command.js")).leader(),
  },
  {
    name: "limits",
    description: "Shows and changes the limits of the cluster, such as its quota",
    programFlags: "all",
    load: async () => (await import("./etcd/client/limits-command.js")).limits(),
  },
  {
    name: "member",
    description: "Lists, adds, removes and replaces the members of the cluster",
    programFlags: "all",
    load: async () => (await import("./etcd/client/member-commands.js")).member(),
  },
  {
    name: "move-leader",
    description: "Makes another member the leader",
    programFlags: "all",
    load: async () => (await import("./etcd/client/move-leader-command.js")).moveLeader(),
  },
  {
    name: "make-mirror",
    description: "Copies keys, and then their changes, to another cluster",
    programFlags: "all",
    load: async () => (await import("./etcd/client/mirror-command.js")).makeMirror(),
  },
  {
    name: "snapshot",
    description: "Saves, verifies and restores backups, and performs point-in-time recovery",
    programFlags: "all",
    load: async () => (await import("./snapshot/snapshot-commands.js")).snapshot(),
  },
  {
    name: "migrate",
    description: "Moves a running etcd to this cluster, with its revisions, leases and users",
    programFlags: "all",
    load: async () => (await import("./etcd/migrate/migrate-command.js")).migrate(),
  },
  {
    name: "auth",
    description: "Turns authentication on and off",
    programFlags: "all",
    load: async () => (await import("./etcd/client/auth-commands.js")).auth(),
  },
  {
    name: "user",
    description: "Creates, changes and lists users",
    programFlags: "all",
    load: async () => (await import("./etcd/client/user-commands.js")).user(),
  },
  {
    name: "role",
    description: "Creates, changes and lists roles, which permit access to keys",
    programFlags: "all",
    load: async () => (await import("./etcd/client/role-commands.js")).role(),
  },
  {
    name: "version",
    description: "Prints the version of synod",
    programFlags: "all",
    load: async () => new Command("version").action(() => console.log(versionText())),
  },
  {
    name: "completion",
    description: "Prints a script that completes commands and flags in a shell",
    programFlags: [],
    load: async () => (await import("./completion.js")).completionCommand(),
  },
  {
    name: "serve",
    description: "Runs one member of an etcd-compatible cluster",
    programFlags: [],
    load: async () => (await import("./etcd/serve/serve-command.js")).serveCommand(),
  },
  {
    name: "sql",
    description: "Runs SQL on a replicated database or its backup, or serves such a database",
    programFlags: [],
    load: async () => (await import("./sql/sql-command.js")).sqlCommand(),
  },
  {
    name: "run",
    description: "Runs any program on a replicated directory, and on another machine when this one fails",
    programFlags: [],
    load: async () => (await import("./run/run-command.js")).runCommand(),
  },
  {
    name: "volume",
    description: "Imports, restores or salvages the files of synod run",
    programFlags: [],
    load: async () => (await import("./volume/volume-command.js")).volumeCommand(),
  },
  {
    name: "admin",
    description:
      "Inspects and manages a database, a volume, objects or a state machine through its admin port",
    programFlags: [],
    load: async () => (await import("./admin/admin-command.js")).adminCommand(),
  },
  {
    name: "dev",
    description: "Runs a cluster on this machine, one process per member (`npm start` runs this)",
    programFlags: [],
    load: async () => (await import("./etcd/dev/dev-command.js")).devCommand(),
  },
  {
    name: "playground",
    description: "Opens a web page for exploring Paxos step by step",
    programFlags: [],
    load: async () => (await import("./playground/playground-command.js")).playgroundCommand(),
  },
  {
    name: "check",
    description: "Verifies the data directory of a stopped member, or the speed of a cluster",
    programFlags: [],
    clientCommands: ["perf"],
    load: async () => (await import("./offline/check-command.js")).checkCommand(),
  },
  {
    name: "status",
    description: "Summarizes the data directory of a stopped member",
    programFlags: ["--write-out"],
    load: async () => (await import("./offline/status-command.js")).statusCommand(),
  },
  {
    name: "reset-root-password",
    description: "Resets a lost root password, using a member's data directory",
    programFlags: [],
    load: async () => (await import("./offline/reset-password-command.js")).resetPasswordCommand(),
  },
  {
    name: "forget-rivals",
    description: "Makes a member forget another cluster that is gone for good",
    programFlags: [],
    load: async () => (await import("./offline/forget-rivals-command.js")).forgetRivalsCommand(),
  },
];
