// `snapshot save`, `snapshot status` and `snapshot restore`, with etcdctl's flags and output, for Synod's backups and
// etcd's snapshots; and `snapshot extract`, which writes the formats of etcd and SQLite.

import { existsSync } from "node:fs";
import { constants } from "node:os";
import { join, resolve } from "node:path";
import { Command } from "commander";
import { unreachable } from "../../base/assert.js";
import { formatSize } from "../../base/byte-size.js";
import { shellWord } from "../../base/shell-words.js";
import { isPrefix, isPrefixToSaveAt, saveAt } from "../../library/node/backup/places.js";
import { refuseIfLogIsNewer } from "../../library/node/rewind/newer-log.js";
import { isUrl } from "../../library/node/s3/url.js";
import { restoredSumOf } from "../../library/offline/restored-directory.js";
import { type SavedSurvivor, withSurvivorBackup } from "../../library/offline/save-survivor.js";
import { checkBackup } from "../../server/backup/backup-file.js";
import { seriesOfBackup } from "../../server/backup/backup-origin.js";
import { isOfEtcd } from "../../server/backup/etcd-snapshot.js";
import { restoreBackup } from "../../server/backup/restore-backup.js";
import { checkSource, type RestoreSource } from "../../server/backup/restore-source.js";
import { SERVER } from "../../server/product.js";
import { copyBackCommand } from "../copy-back/copy-back-command.js";
import { joinRecipients, recipientsOf } from "../daemon/backup-settings.js";
import type { Given } from "../daemon/settings.js";
import { type ClientFlags, print } from "../etcd/client/session.js";
import type { Format } from "../etcd/print/formats.js";
import { numberedPeers } from "../etcd/serve/peer-urls.js";
import { type Identity, identityOf, witnessOf } from "../etcd/serve/serve-plan.js";
import type { SettingName, Settings } from "../etcd/serve/settings.js";
import { CommandFailed, UsageError } from "../failures.js";
import { integerFlag } from "../format/go-numbers.js";
import { renderTable } from "../format/text-table.js";
import { directoryAt } from "../offline/directory-argument.js";
import { OWN_MACHINE, productOfDirectory } from "../offline/products.js";
import {
  checkedPlace,
  identityOption,
  isDataDirectory,
  mended,
  SOURCE_HELP,
  warnOnce,
  withSource,
} from "../stored/backup-source.js";
import { EXTRACT_HELP, extractBackup } from "./extract-backup.js";
import { historyCommand } from "./history-command.js";
import { libraryStatusText } from "./library-status.js";
import { rewindCommand } from "./rewind-command.js";
import { saveFromDirectory, saveFromServer } from "./save-backup.js";
import {
  areOfObjects,
  type ObjectFlags,
  printSavedObjects,
  refuseToDisplace,
  saveObjects,
} from "./save-objects.js";

export function snapshot(): Command {
  return new Command("snapshot")
    .usage("<subcommand> [options]")
    .addCommand(save())
    .addCommand(status())
    .addCommand(restore())
    .addCommand(extract())
    .addCommand(historyCommand())
    .addCommand(rewindCommand())
    .addCommand(copyBackCommand())
    .hook("preAction", exitAtSignals);
}

/** Unlike the default, an exit deletes temporary files, such as a decrypted backup. */
function exitAtSignals(): void {
  for (const name of ["SIGINT", "SIGTERM", "SIGHUP"] as const)
    process.once(name, () => process.exit(128 + constants.signals[name]));
}

const SAVE_HELP = `
The file can also be s3://bucket/key, or a folder or s3://bucket/prefix/, where it gets a timestamped name. The S3
endpoint and credentials come from the usual AWS_* variables and files.

An existing backup is replaced only when the new one is verified. There is no time limit unless --command-timeout is
given, which then limits the transfer from the member.

With --data-dir, no member has to be running. The backup then also includes writes that the member had accepted but
did not know to be committed. Use this as a last resort, when a majority of the members is permanently lost. It also
saves a data directory of openDatabase, synod sql serve or createDatabase, to a new local file.

For synod/objects, repeat --data-dir for every surviving node, and name a new local file. Each shard is saved from
its most up-to-date copy, and the output says whether it may lack its last commands. If nodes of Synod 0.4.0
have crashed, their last commands are only in the logs: --objects executes them.`;

function save(): Command {
  const command = new Command("save")
    .description("Saves a backup from one endpoint to a file, and verifies it")
    .usage("<filename> [--data-dir <dir>]")
    .argument("[filename]")
    .allowExcessArguments()
    .option(
      "--data-dir <dir>",
      "data directory of a stopped member from which to save, instead of an endpoint",
      (dir: string, earlier: readonly string[] = []) => [...earlier, dir],
    )
    .option(
      "--objects <module>",
      "for logs of synod/objects 0.4.0: the file that exports the objects, as the nodes ran them",
    )
    .option("--allow-missing-shards", "for synod/objects: save the other shards if one has no copy left")
    .option(
      "--shards <count>",
      "for synod/objects: the number of shards, if no data directory records it",
      integerFlag("--shards"),
    )
    .option(
      "--recipient <keys>",
      "age public keys to encrypt the backup for, separated by commas",
      joinRecipients,
    )
    .addHelpText("after", SAVE_HELP);
  return command.action(async () => {
    const path = oneFile("snapshot save", command.args);
    const { dataDir: dataDirs = [], ...flags } = command.optsWithGlobals<
      ClientFlags & ObjectFlags & { dataDir?: string[] }
    >();
    const dataDir = dataDirs.at(-1);
    const { recipient: text } = command.opts<{ recipient?: string }>();
    const recipients = recipientsOf(text === undefined ? undefined : { text, source: "--recipient" });
    const saveWith = <T>(make: (file: string) => Promise<T>) =>
      mended(path, () => saveAt(path, { recipients, make, seriesOf: seriesOfBackup, warn: warnOnce }));
    const isGiven = (name: string) => command.parent?.parent?.getOptionValueSource(name) === "cli";
    if (dataDir !== undefined && isGiven("endpoints"))
      throw new UsageError("specify either --data-dir or --endpoints");
    if (await areOfObjects(dataDirs)) {
      refuseToDisplace(path);
      await protectNewest(path);
      const { place, made } = await saveWith((file) => saveObjects(file, dataDirs.map(directoryAt), flags));
      return printSavedObjects(made, place);
    }
    if ([flags.objects, flags.allowMissingShards, flags.shards].some((flag) => flag !== undefined))
      throw new UsageError(
        "--objects, --shards and --allow-missing-shards need --data-dir with the directory of a node of synod/objects",
      );
    if (dataDir !== undefined) {
      if (dataDirs.length > 1)
        console.error(`Warning: a backup is taken from one member, so only ${dataDir} is used`);
      const product = await mended(dataDir, () => productOfDirectory(dataDir));
      // The save itself says why a directory of no known product cannot be used.
      if (product !== SERVER && product !== OWN_MACHINE) refuseToDisplace(path);
      await protectNewest(path);
      const { place, made } = await saveWith((file) => saveFromDirectory(file, dataDir, product));
      console.log(`Snapshot saved at ${place}${acceptedText(made)}`);
      return;
    }
    const isLimited = command.parent?.parent?.getOptionValueSource("commandTimeout") !== "default";
    const { place } = await saveWith((file) => saveFromServer(file, flags, isLimited));
    console.log(`Snapshot saved at ${place}`);
  });
}

/** A directory may have been stopped long ago. A prefix only gets a warning, because scripts may depend on it. */
async function protectNewest(path: string): Promise<void> {
  if (!(await mended(path, () => isPrefixToSaveAt(path, warnOnce)))) return;
  const risk = "a backup from a data directory may be outdated";
  if (!isUrl(path))
    throw new CommandFailed(`${risk}, so it must not become the newest in ${path}: name a file`);
  warnOnce(`${risk}, but it becomes the newest under ${path}, so a restore from there will use it`);
}

/** What the backup of a stopped member has beyond its state. */
function acceptedText({ slot, chosenUpTo }: SavedSurvivor): string {
  if (slot === chosenUpTo) return "";
  const slots = slot === chosenUpTo + 1 ? `slot ${slot}` : `slots ${chosenUpTo + 1}-${slot}`;
  return `\nIt includes ${slots}, which this member had accepted without knowing whether a majority had`;
}

function status(): Command {
  const command = new Command("status")
    .description("Verifies a backup file or an etcd snapshot, and summarizes its contents")
    .usage("<filename>")
    .argument("[filename]")
    .allowExcessArguments()
    .addOption(identityOption())
    .addHelpText("after", SOURCE_HELP);
  return command.action(async () => {
    const path = orEtcdFile(oneFile("snapshot status", command.args));
    const { writeOut } = command.optsWithGlobals<ClientFlags>();
    const textOf = async (file: string): Promise<string> =>
      (await libraryStatusText(file, writeOut)) ?? backupText(writeOut, await summaryOf(file));
    print([await mended(path, () => withSource(command, path, textOf))]);
  });
}

interface Summary {
  readonly hash: number;
  readonly revision: number;
  readonly keys: number;
  readonly bytes: number;
}

async function summaryOf(path: string): Promise<Summary> {
  if (!(await isOfEtcd(path))) {
    const backup = await checkBackup(path);
    return { ...backup, hash: backup.snapshot.sum };
  }
  const source = await checkSource({ file: path });
  warnOfFlaws(source);
  return { ...source, hash: source.etcd!.statusHash(), bytes: source.etcd!.bytes };
}

/** A data directory of etcd stands for the file in it that has the data. */
function orEtcdFile(path: string): string {
  const file = join(path, "member", "snap", "db");
  return existsSync(file) ? file : path;
}

function warnOfFlaws({ path, etcd, strayKeys, revision, lastRevision }: RestoreSource): void {
  if (strayKeys.length > 0) {
    const some = strayKeys.slice(0, 10).map((key) => JSON.stringify(Buffer.from(key, "latin1").toString()));
    const keys = `${strayKeys.length} of its keys, such as ${some.join(", ")}`;
    const cause =
      revision === lastRevision
        ? `${path} lacks the leases of ${keys}`
        : `${path} no longer has the TTLs of leases that ended after revision ${revision}, which affects ${keys}`;
    console.error(
      `Warning: ${cause}. They expire a minute after the new cluster starts, unless they are put again`,
    );
  }
  if (etcd?.hasHash !== false) return;
  console.error(
    `Warning: ${path} has no checksum, and the log of its etcd may hold later writes. If that etcd can be started, use etcdctl snapshot save instead`,
  );
}

const RESTORE_FLAGS: readonly [SettingName, string, string][] = [
  ["name", "name", "name of this member (default: default)"],
  ["data-dir", "dir", "data directory to create; it must be empty or not exist (default: <name>.synod)"],
  ["initial-cluster", "members", "all members of the new cluster, as name=url,... (default: only this one)"],
  ["initial-cluster-token", "token", "token of the new cluster; may be the old one (default: synod-cluster)"],
  [
    "initial-advertise-peer-urls",
    "url",
    "URL at which the other members reach this one (default: its URL in --initial-cluster)",
  ],
  ["witness", "name", "the member of the new cluster that only votes, and gets no data (default: none)"],
];

const BUMP_FLAGS = "--bump-revision 1000000000 --mark-compacted";

const RESTORE_HELP = `
Run this on the machine of each member of the new cluster, with the same file and, apart from --name and --data-dir,
the same flags. The cluster gets a new id, even with the old token. Members restored from different files, or with
different bumps, belong to different clusters and do not talk to each other.

Keys keep their revisions. Add ${BUMP_FLAGS}, so that the new cluster does not repeat
revisions that clients have seen since the backup, and their watches are told to read the keys again.

Instead of a file, you can give the data directory of a stopped member, as with snapshot save --data-dir.
A snapshot of etcd 3.4 to 3.7, or the data directory of a stopped etcd, is restored in the same way.

With --revision, the keys are as they were then. Leases, users and roles are those of the backup.
${SOURCE_HELP}`;

function restore(): Command {
  const command = new Command("restore")
    .description(
      "Creates the data directory of a new cluster's member from a backup file or an etcd snapshot",
    )
    .usage("<filename> --data-dir <dir> [options]")
    .argument("[filename]")
    .allowExcessArguments()
    .addHelpText("after", RESTORE_HELP);
  for (const [name, placeholder, text] of RESTORE_FLAGS) command.option(`--${name} <${placeholder}>`, text);
  command
    .option(
      "--bump-revision <count>",
      "how much to add to the backup's revision; requires --mark-compacted",
      integerFlag("--bump-revision"),
      0,
    )
    .option("--mark-compacted", "compact the history at the new revision; requires --bump-revision")
    .option(
      "--revision <number>",
      "restore the keys as they were at this revision (default: the last one of the backup)",
      integerFlag("--revision"),
    )
    .option(
      "--skip-if-restored",
      "do nothing if --data-dir was restored with the same file, revision and bump; with a folder or a prefix, from any backup",
    )
    .addOption(identityOption())
    .option("--skip-hash-check", "accept a file whose SHA-256 checksum is missing or wrong");
  return command.action(async () => {
    const path = orEtcdFile(oneFile("snapshot restore", command.args));
    const {
      revision,
      skipHashCheck: skipsHashCheck,
      skipIfRestored: skipsIfRestored,
    } = command.opts<{
      revision?: number;
      skipHashCheck?: true;
      skipIfRestored?: true;
    }>();
    const bumpRevision = bumpOf(command.opts());
    const settings = givenSettings(command);
    // Not the whole plan of a start, which needs certificates if a URL has https.
    const identity = identityOf(settings);
    const { dataDir, replica, name, token, peers } = identity;
    const members = numberedPeers(peers);
    const witnessName = witnessOf(settings.get("witness"), peers);
    const witness = members.find((member) => member.name === witnessName)?.id;
    const restore = (file: string, place: string) =>
      restoreBackup({
        file,
        place,
        dataDir,
        token,
        members,
        replica,
        witness,
        bumpRevision,
        revision,
        skipsHashCheck,
        skipsIfRestored,
      });
    // By now, the newest backup may be one of the restored cluster itself.
    const isDone = async () =>
      (await restoredSumOf(resolve(dataDir))) !== undefined && isPrefix(path, warnOnce);
    if (skipsIfRestored && (await mended(dataDir, isDone)))
      return console.log(`${dataDir} was restored before, and is left unchanged`);
    if (!skipsIfRestored || (await mended(dataDir, () => restoredSumOf(resolve(dataDir)))) === undefined)
      await mended(path, () => refuseIfLogIsNewer(path, { warn: warnOnce }));
    const { backup, clusterId, isSkipped } = await mended(dataDir, () =>
      isDataDirectory(path)
        ? withSurvivorBackup(path, SERVER, (file) => restore(file, path))
        : withSource(command, path, restore),
    );
    if (isSkipped)
      return console.log(`${dataDir} was restored from this backup before, and is left unchanged`);
    warnOfFlaws({ ...backup, path });
    if (bumpRevision === 0) console.error(repeatWarning(backup));
    const who = `member ${name}`;
    console.log(
      replica === witness
        ? `prepared ${who} as the witness of the new cluster ${clusterId} in ${dataDir}`
        : `${restoredText(backup, bumpRevision)} ${who} of the new cluster ${clusterId} into ${dataDir}`,
    );
    console.log(startText(identity, settings));
  });
}

function extract(): Command {
  const command = new Command("extract")
    .description("Converts a backup into an etcd snapshot, an SQLite file, or the directory of a volume")
    .usage("<backup> <file>")
    .argument("[files...]")
    .option("--path <path>", "of a volume: the one file or directory to write, from the top of the volume")
    .addOption(identityOption())
    .addHelpText("after", `${EXTRACT_HELP}\n${SOURCE_HELP}`);
  return command.action(async () => {
    const [backup, path, ...more] = command.args;
    if (!backup || !path || more.length > 0)
      throw new UsageError(
        "snapshot extract requires two arguments: the backup, and a name for the new file",
      );
    if (existsSync(path)) throw new CommandFailed(`${path} exists: remove it, or choose another name`);
    const source = orEtcdFile(backup);
    const inner = command.opts<{ path?: string }>().path;
    const refuse = (text: string): never => {
      throw new CommandFailed(`${text}\nTo continue without those writes, specify that backup file`);
    };
    await mended(path, () =>
      isDataDirectory(source)
        ? extractBackup(source, path, inner)
        : withSource(command, source, (file) => extractBackup(file, path, inner), refuse),
    );
  });
}

/** As in etcdutl, neither flag is accepted without the other. */
function bumpOf(flags: { readonly bumpRevision: number; readonly markCompacted?: boolean }): number {
  const { bumpRevision, markCompacted = false } = flags;
  if (bumpRevision < 0) throw new UsageError(`--bump-revision is ${bumpRevision}; use a number from 0`);
  if (bumpRevision > 0 === markCompacted) return bumpRevision;
  throw new UsageError(
    markCompacted
      ? `--mark-compacted requires --bump-revision above 0, as in ${BUMP_FLAGS}`
      : "--bump-revision requires --mark-compacted, so that watches learn that they have missed changes",
  );
}

function repeatWarning({ revision }: RestoreSource): string {
  return (
    `Warning: the new cluster continues from revision ${revision}. If clients have seen later ones, their watches can ` +
    `miss changes, and fencing tokens go back. To prevent that, restore every member with ${BUMP_FLAGS}`
  );
}

function restoredText({ revision, lastRevision, keys, slot, etcd }: RestoreSource, bump: number): string {
  const bumped = bump === 0 ? "" : `, bumped to ${lastRevision + bump},`;
  const origin = etcd === null ? `slot ${slot}` : "from etcd";
  return `restored ${keys} ${keys === 1 ? "key" : "keys"} at revision ${revision} (${origin})${bumped} for`;
}

function startText({ dataDir, peers }: Identity, settings: Settings): string {
  const flags = RESTORE_FLAGS.flatMap(([name]) => {
    const text = name === "data-dir" ? resolve(dataDir) : settings.get(name)?.text;
    return text === undefined ? [] : [`--${name}`, shellWord(text)];
  });
  const more = peers.some(({ peerUrl }) => peerUrl.isSecure)
    ? "--peer-cert-file, --peer-key-file, --peer-trusted-ca-file and your other settings"
    : "your other settings, such as --listen-client-urls";
  return `To start it, run this with ${more}:\n  synod serve ${flags.join(" ")}`;
}

function givenSettings(command: Command): Map<SettingName, Given> {
  const settings = new Map<SettingName, Given>();
  for (const [name] of RESTORE_FLAGS) {
    const option = command.options.find(({ long }) => long === `--${name}`)!;
    const text = command.getOptionValue(option.attributeName()) as string | undefined;
    if (text !== undefined) settings.set(name, { text, source: `--${name}` });
  }
  return settings;
}

function oneFile(command: string, args: readonly string[]): string {
  const [path] = args;
  if (args.length === 1 && path) return checkedPlace(path);
  throw new UsageError(`${command} requires one argument, a file name`);
}

const HEAD = ["hash", "revision", "total keys", "total size"];

/** Like etcdctl's `snapshot status`. */
function backupText(format: Format, { hash, revision, keys, bytes }: Summary): string {
  const row = [hash.toString(16), String(revision), String(keys), formatSize(bytes)];
  switch (format) {
    case "simple":
      return `${row.join(", ")}\n`;
    case "table":
      return renderTable(HEAD, [row]);
    case "json":
      return `${JSON.stringify({ hash, revision, totalKey: keys, totalSize: bytes })}\n`;
    case "fields":
      return `"Hash" : ${hash}\n"Revision" : ${revision}\n"Keys" : ${keys}\n"Size" : ${bytes}\n`;
    default:
      return unreachable(format);
  }
}
