// `migrate`: moves a running etcd to the cluster at `--endpoints`.
import { Command, Option } from "commander";
import { BadBackup } from "../../../library/replica/snapshots/bad-backup.js";
import { CommandFailed, explained, UsageError } from "../../failures.js";
import { counted } from "../../format/counted.js";
import { splitList } from "../../format/lists.js";
import { StageLine } from "../../format/stage-line.js";
import { type ClientFlags, withConnection } from "../client/session.js";
import { Cutover } from "./cutover.js";
import { EtcdSide } from "./etcd-side.js";
import { Migration } from "./migration.js";
import { SynodSide } from "./synod-side.js";

/** In place of the usual `--command-timeout`, because a call may read thousands of keys. */
const CALL_TIMEOUT_MS = 30_000;
/** Outside of a terminal, how far the copy is behind is printed only this often. */
const REPORT_MS = 10_000;
const SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"] as const;

const HELP = `
The new cluster, at --endpoints, must be running and empty. It gets etcd's keys with their revisions and history, and
follows etcd's writes until the cutover. Meanwhile it refuses writes and expires no leases. If this command is
interrupted, run it again.

For the cutover, stop etcd's writers and run the command with --cutover. That raises etcd's CORRUPT alarm to block its
writes, then copies the leases and users, compares both clusters, and opens the new one. To make etcd accept writes
again: etcdctl alarm disarm

Here --command-timeout applies to each request, and defaults to 30s. A step of the copy gets at least 60s.`;

interface MigrateFlags extends ClientFlags {
  readonly from?: readonly string[];
  readonly fromCacert?: string;
  readonly fromCert?: string;
  readonly fromKey?: string;
  readonly fromUser?: string;
  readonly fromPassword?: string;
  readonly fromInsecureSkipTlsVerify?: boolean;
  readonly cutover?: boolean;
  readonly force?: boolean;
}

export function migrate(): Command {
  const command = new Command("migrate")
    .usage("--from <endpoints> [--cutover] [options]")
    .option("--from <endpoints>", "addresses of etcd's members, separated by commas", splitList)
    .option("--cutover", "stop etcd's writes, compare both clusters, and open the new one")
    .option("--force", "cut over even if clients still write to etcd; they then get errors")
    .option("--from-cacert <file>", "trusted CAs for etcd's certificates")
    .option("--from-cert <file>", "client certificate to present to etcd")
    .option("--from-key <file>", "private key of --from-cert")
    .option("--from-insecure-skip-tls-verify", "accept any certificate from etcd")
    .option("--from-user <name[:password]>", "etcd user with the root role; prompts for a missing password")
    .addOption(
      new Option("--from-password <password>", "password of --from-user, which is then only a name").env(
        "SYNOD_FROM_PASSWORD",
      ),
    )
    .addHelpText("after", HELP);
  return command.action(async () => {
    const given = command.optsWithGlobals<MigrateFlags>();
    if (given.force && !given.cutover) throw new UsageError("--force requires --cutover");
    const hasTimeout = command.parent?.getOptionValueSource("commandTimeout") !== "default";
    const flags = hasTimeout ? given : { ...given, commandTimeout: CALL_TIMEOUT_MS };
    await withConnection(flagsOfEtcd(flags), (from) =>
      withConnection(flags, (to) =>
        run(
          new EtcdSide("etcd", from.calls, "--from-"),
          new SynodSide("Synod", to.calls, flags.commandTimeout),
          flags,
        ),
      ),
    );
  });
}

function flagsOfEtcd(flags: MigrateFlags): ClientFlags {
  const {
    from,
    fromCacert,
    fromCert,
    fromKey,
    fromUser,
    fromPassword,
    commandTimeout,
    dialTimeout,
    keepaliveTime,
    keepaliveTimeout,
    writeOut,
  } = flags;
  if (!from?.length) throw new UsageError("migrate requires --from with the endpoints of etcd");
  if ((fromCert === undefined) !== (fromKey === undefined))
    throw new UsageError("--from-cert and --from-key must be used together");
  return {
    clusterName: "etcd",
    flagStart: "--from-",
    endpoints: from,
    commandTimeout,
    dialTimeout,
    ...(keepaliveTime !== undefined && { keepaliveTime }),
    ...(keepaliveTimeout !== undefined && { keepaliveTimeout }),
    writeOut,
    insecureTransport: true,
    insecureSkipTlsVerify: flags.fromInsecureSkipTlsVerify === true,
    ...(fromCacert && { cacert: fromCacert }),
    ...(fromCert && fromKey && { cert: fromCert, key: fromKey }),
    ...(fromUser && { user: fromUser }),
    ...(fromPassword && { password: fromPassword }),
  };
}

async function run(etcd: EtcdSide, synod: SynodSide, flags: MigrateFlags): Promise<void> {
  const line = new StageLine(process.stderr);
  const say = (text: string, print = console.log): void => {
    line.end();
    print(text);
  };
  const interruption = new AbortController();
  const interrupt = (): void =>
    interruption.abort(new CommandFailed("interrupted; to go on, run the same command again"));
  const { signal } = interruption;
  const interrupted = new Promise<never>((_, reject) =>
    signal.addEventListener("abort", () => reject(signal.reason)),
  );
  const migration = new Migration({
    etcd,
    synod,
    signal,
    show: (stage) => signal.aborted || line.show(stage),
    warn: (text) => say(`Warning: ${text}`, console.error),
  });
  const cutover = flags.cutover ? new Cutover(migration, flags.force === true) : null;
  const work = async (): Promise<void> => {
    await migration.begin();
    const moved = migration.isDone ? null : await (cutover?.run() ?? follow(migration, say));
    if (!moved) return say("The migration is done: the new cluster takes writes");
    const { keys, leases, users, revision } = moved;
    say(
      `Moved ${counted(keys, "key")}, ${counted(leases, "lease")} and ${counted(users, "user")} at revision ${revision}`,
    );
    say("The new cluster takes writes, and etcd refuses them. Point the clients at the new cluster");
  };
  // A second signal ends the process at once, but a terminal that is closed may send SIGHUP twice.
  for (const name of SIGNALS) process[name === "SIGHUP" ? "on" : "once"](name, interrupt);
  // A lost connection can also show as an error in writing, which would otherwise leave etcd frozen.
  process.stderr.on("error", interrupt);
  try {
    await Promise.race([work(), interrupted]);
  } catch (thrown) {
    const state = cutover === null ? "" : `\n${await cutover.giveUp()}`;
    const error = explained(thrown);
    if (!(error instanceof CommandFailed || error instanceof BadBackup)) throw error;
    throw new CommandFailed(`${error.message}${state}`);
  } finally {
    for (const name of SIGNALS) process.off(name, interrupt);
    line.end();
  }
}

async function follow(migration: Migration, say: (text: string) => void): Promise<void> {
  let hasSaid = false;
  let reportAt = 0;
  await migration.follow(({ revision, behind, hasCaughtUp }) => {
    if (hasCaughtUp && !hasSaid)
      say(`Caught up with etcd at revision ${revision}. Ready for: synod migrate --cutover`);
    hasSaid ||= hasCaughtUp;
    if (performance.now() < reportAt) return false;
    if (!process.stderr.isTTY) reportAt = performance.now() + REPORT_MS;
    migration.ports.show({ text: `following etcd: at revision ${revision}, ${behind} behind` });
    return false;
  });
}
