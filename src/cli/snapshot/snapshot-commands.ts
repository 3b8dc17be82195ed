// `snapshot save`, `snapshot status` and `snapshot restore`, with etcdctl's flags and output, for Synod's backups.
import { statSync } from "node:fs";
import { Command } from "commander";
import { unreachable } from "../../base/assert.js";
import { hostPortText } from "../../base/host-port.js";
import { isNoSpace } from "../../base/no-space.js";
import { BadBackup } from "../../library/replica/snapshots/bad-backup.js";
import { DataDirectoryError } from "../../library/wal/data-directory-error.js";
import { type MemberBackup, withMemberBackup } from "../../server/backup/back-up-member.js";
import { type Backup, checkBackup } from "../../server/backup/backup-file.js";
import { restoreBackup } from "../../server/backup/restore-backup.js";
import { type ClientFlags, print } from "../client/session.js";
import { CommandFailed, UsageError } from "../failures.js";
import { formatSize } from "../format/byte-size.js";
import { renderTable } from "../format/text-table.js";
import type { Format } from "../print/formats.js";
import { planServe } from "../serve/serve-plan.js";
import type { Given, SettingName } from "../serve/settings.js";
import { saveFromDirectory, saveFromServer } from "./save-backup.js";

export function snapshot(): Command {
  return new Command("snapshot")
    .usage("<subcommand> [options]")
    .addCommand(save())
    .addCommand(status())
    .addCommand(restore());
}

const SAVE_HELP = `
With --data-dir, no member has to run. The backup then also has the writes that the member had accepted without
knowing whether a majority had. Use this as a last resort, when a majority of the members is lost for good.`;

function save(): Command {
  const command = new Command("save")
    .description("Saves a backup from one endpoint to a file, and verifies it")
    .usage("<filename> [--data-dir <dir>]")
    .argument("[filename]")
    .allowExcessArguments()
    .option(
      "--data-dir <dir>",
      "data directory of a stopped member from which to save, instead of an endpoint",
    )
    .addHelpText("after", SAVE_HELP);
  return command.action(async () => {
    const path = oneFile("snapshot save", command.args);
    const { dataDir, ...flags } = command.optsWithGlobals<ClientFlags & { dataDir?: string }>();
    const isGiven = (name: string) => command.parent?.parent?.getOptionValueSource(name) === "cli";
    if (dataDir !== undefined) {
      if (isGiven("endpoints")) throw new UsageError("specify either --data-dir or --endpoints");
      const backup = await mended(path, () => saveFromDirectory(path, dataDir));
      console.log(`Snapshot saved at ${path}${acceptedText(backup)}`);
      return;
    }
    const isLimited = command.parent?.parent?.getOptionValueSource("commandTimeout") !== "default";
    await mended(path, () => saveFromServer(path, flags, isLimited));
    console.log(`Snapshot saved at ${path}`);
  });
}

/** What the backup of a stopped member has beyond its state. */
function acceptedText({ slot, chosenUpTo }: MemberBackup): string {
  if (slot === chosenUpTo) return "";
  const slots = slot === chosenUpTo + 1 ? `slot ${slot}` : `slots ${chosenUpTo + 1}-${slot}`;
  return `\nIt includes ${slots}, which this member had accepted without knowing whether a majority had`;
}

function status(): Command {
  const command = new Command("status")
    .description("Verifies a backup file and summarizes its contents")
    .usage("<filename>")
    .argument("[filename]")
    .allowExcessArguments();
  return command.action(async () => {
    const path = oneFile("snapshot status", command.args);
    const { writeOut } = command.optsWithGlobals<ClientFlags>();
    print([backupText(writeOut, await mended(path, () => checkBackup(path)))]);
  });
}

const RESTORE_FLAGS: readonly [SettingName, string, string][] = [
  ["name", "name", "name of this member (default: default)"],
  ["data-dir", "dir", "data directory to create; it must be empty or not exist (default: <name>.synod)"],
  ["initial-cluster", "members", "all members of the new cluster, as name=url,... (default: only this one)"],
  [
    "initial-cluster-token",
    "token",
    "token of the new cluster; must differ from the old cluster's (default: synod-cluster)",
  ],
  [
    "initial-advertise-peer-urls",
    "url",
    "URL at which the other members reach this one (default: its URL in --initial-cluster)",
  ],
  ["witness", "name", "the member of the new cluster that only votes, and gets no data (default: none)"],
];

const RESTORE_HELP = `
Run this on the machine of each member of the new cluster, with the same file, --initial-cluster and token; then
start the members with synod serve and the same flags. Keys keep their revisions. Members restored from different
files belong to different clusters and do not talk to each other.

Instead of a file, you can give the data directory of a stopped member, as with snapshot save --data-dir.`;

function restore(): Command {
  const command = new Command("restore")
    .description("Creates the data directory of a new cluster's member from a backup file")
    .usage("<filename> --data-dir <dir> [options]")
    .argument("[filename]")
    .allowExcessArguments()
    .addHelpText("after", RESTORE_HELP);
  for (const [name, placeholder, text] of RESTORE_FLAGS) command.option(`--${name} <${placeholder}>`, text);
  return command.action(async () => {
    const path = oneFile("snapshot restore", command.args);
    const plan = planServe(givenSettings(command));
    const members = plan.members.map(({ name, peerUrl }, i) => ({
      ...{ id: i + 1, name },
      address: hostPortText(peerUrl),
    }));
    const { dataDir, replica, name, token } = plan;
    const witness = members.find((member) => member.name === plan.witness)?.id;
    const restore = (file: string) => restoreBackup({ file, dataDir, token, members, replica, witness });
    const isDirectory = statSync(path, { throwIfNoEntry: false })?.isDirectory() === true;
    const { backup, clusterId } = await mended(dataDir, () =>
      isDirectory ? withMemberBackup(path, restore) : restore(path),
    );
    const who = `${name} (replica ${replica} of ${members.length})`;
    const done =
      replica === witness
        ? `prepared ${who} as the witness of the new cluster ${clusterId} in ${dataDir}`
        : `${restoredText(backup)} ${who} of the new cluster ${clusterId} into ${dataDir}`;
    const last =
      witness === undefined ? " and --initial-cluster-token" : ", --initial-cluster-token and --witness";
    console.log(
      `${done}\nTo start it, run synod serve with the same --name, --data-dir, --initial-cluster${last}`,
    );
  });
}

function restoredText({ revision, keys, snapshot: { slot } }: Backup): string {
  return `restored ${keys} ${keys === 1 ? "key" : "keys"} at revision ${revision} (slot ${slot}) for`;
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
  if (args.length === 1 && path) return path;
  throw new UsageError(`${command} requires one argument, a file name`);
}

/** Turns errors that an operator can fix into messages. */
async function mended<T>(file: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    if (error instanceof BadBackup || error instanceof DataDirectoryError)
      throw new CommandFailed(error.message);
    const { code, path } = error as NodeJS.ErrnoException;
    if (code === "ENOENT") throw new CommandFailed(`${path}: no such file or directory`);
    const isOfDisk = isNoSpace(error) || (error instanceof Error && "syscall" in error);
    if (!isOfDisk) throw error;
    // Write errors do not name the file.
    throw new CommandFailed(error.message.includes(file) ? error.message : `${file}: ${error.message}`);
  }
}

const HEAD = ["hash", "revision", "total keys", "total size"];

/** Like etcdctl's `snapshot status`. */
function backupText(format: Format, { snapshot, revision, keys, bytes }: Backup): string {
  const row = [snapshot.sum.toString(16), String(revision), String(keys), formatSize(bytes)];
  switch (format) {
    case "simple":
      return `${row.join(", ")}\n`;
    case "table":
      return renderTable(HEAD, [row]);
    case "json":
      return `${JSON.stringify({ hash: snapshot.sum, revision, totalKey: keys, totalSize: bytes })}\n`;
    case "fields":
      return `"Hash" : ${snapshot.sum}\n"Revision" : ${revision}\n"Keys" : ${keys}\n"Size" : ${bytes}\n`;
    default:
      return unreachable(format);
  }
}
