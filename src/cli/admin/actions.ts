// What each command of `synod admin` does and prints.
import { existsSync } from "node:fs";
import { printable, printableLine } from "../../base/printable.js";
import type { Activity, Overview } from "../../library/admin/facts.js";
import {
  ailingTexts,
  alarmTexts,
  backupText,
  commandTexts,
  healthText,
  lockText,
  memberTable,
  noAlarmsText,
  type TextTable,
  workTable,
  workText,
} from "../../library/admin/wording.js";
import { NameTaken, writeChecked } from "../../library/node/backup/local-files.js";
import { checkSnapshotFile } from "../../library/node/embedded-backups.js";
import { BadBackup } from "../../library/replica/snapshots/bad-backup.js";
import { CommandFailed, orFailure } from "../failures.js";
import { asTable } from "../sql/shell/formats.js";
import type { AdminClient, AdminFlags } from "./admin-client.js";

export interface Action {
  readonly name: string;
  readonly argument?: string;
  readonly description: string;
  readonly takesJson?: true;
  run(client: AdminClient, argument: string, flags: AdminFlags): Promise<void>;
}

export const ACTIONS: readonly Action[] = [
  {
    name: "status",
    description: "shows the members, the alarms and the age of the last backup",
    takesJson: true,
    async run(client, _argument, { json }) {
      const overview = await client.read<Overview>("overview", "toleratedFailures");
      if (json) return printJson(overview);
      const alarms = alarmTexts(overview).map((alarm) => `Alarm on ${alarm}`);
      printTable(memberTable(overview));
      print([
        "",
        ...commandTexts(overview),
        healthText(overview),
        ...ailingTexts(overview),
        backupText(overview),
        ...(alarms.length === 0 ? [noAlarmsText(overview)] : alarms),
      ]);
    },
  },
  {
    name: "activity",
    description: "shows who holds a database's write lock, and this replica's transactions and statements",
    takesJson: true,
    async run(client, _argument, { json }) {
      const activity = await client.read<Activity>("activity", "writeLock");
      if (json) return printJson(activity);
      print([lockText(activity), workText(activity)]);
      if (activity.work.length > 0) printTable(workTable(activity));
    },
  },
  {
    name: "kill",
    argument: "ID",
    description: "aborts a transaction or statement that activity lists, and rolls it back",
    run: async (client, id) => print([await client.run("kill", { id })]),
  },
  {
    name: "backup",
    argument: "FILE",
    description: "saves this replica's state as a new file, and verifies it",
    run: backUp,
  },
  {
    name: "remove-member",
    argument: "NAME",
    description: "permanently removes the member with this name or id",
    run: async (client, member) => print([await client.run("remove-member", { member })]),
  },
  {
    name: "move-leader",
    argument: "NAME",
    description: "makes the member with this name or id the leader",
    run: async (client, member) => print([await client.run("move-leader", { member })]),
  },
  {
    name: "switchover",
    argument: "NAME",
    description: "moves the command of synod run to the member with this name or id",
    run: async (client, member) => print([await client.run("switchover", { member })]),
  },
  {
    name: "stop-command",
    description: "ends the command of synod run until start-command, and keeps its volume mounted",
    run: async (client) => print([await client.run("stop-command", {})]),
  },
  {
    name: "start-command",
    description: "starts the command of synod run again",
    run: async (client) => print([await client.run("start-command", {})]),
  },
];

async function backUp(client: AdminClient, path: string): Promise<void> {
  try {
    if (existsSync(path)) throw new NameTaken(path);
    const unready = await orFailure(client.download("readyz", async () => {}));
    const { slot } = await writeChecked(
      path,
      "refuse",
      (write) => client.download("backup", write),
      checkSnapshotFile,
    );
    if (unready instanceof CommandFailed)
      console.error(`Warning: another replica may have later writes than this backup: ${unready.message}`);
    print([`saved and verified ${path}, with the state after slot ${slot}`]);
  } catch (error) {
    throw error instanceof BadBackup ? new CommandFailed(error.message) : error;
  }
}

function print(lines: readonly string[]): void {
  for (const line of lines) console.log(printableLine(line));
}

function printTable({ columns, rows }: TextTable): void {
  const table = { columns: [...columns], rows: rows.map((row) => [...row]) };
  for (const line of asTable(table, process.stdout.columns || Number.POSITIVE_INFINITY)) console.log(line);
}

function printJson(facts: object): void {
  console.log(printable(JSON.stringify(facts, null, 2)));
}
