// Makes the backup that a new cluster starts from, either by backing up a running cluster or by importing files.
import { concatBytes } from "../../src/base/bytes.js";
import { withBackupStream } from "../../src/library/node/rewind/backup-stream.js";
import { createImported } from "../../src/volume/copy/imported-volume.js";
import { answer } from "../../src/volume/fuse/answers.js";
import { ROOT } from "../../src/volume/store/records.js";
import { USUAL_PATH } from "./flaws.js";
import { Kernel } from "./kernel.js";
import type { Host } from "./machines.js";
import { type Backup, ROOMY_BYTES, type Stage } from "./stage.js";
import { describeMount } from "./survival.js";

export async function saveBackup({ thread, database, life }: Host): Promise<Omit<Backup, "past">> {
  await thread.call(() => database.catchUp());
  const { pieces } = await life.replica.snapshot();
  return withBackupStream(pieces, "the backup", async ({ slot, state }) => {
    const chunks: Uint8Array[] = [];
    for await (const chunk of state) chunks.push(chunk);
    return { slot, bytes: concatBytes(chunks) };
  });
}

/** As `synod volume import` does, but a program writes the files. The cluster has no faults meanwhile. */
export async function importFiles({ world, dice, hosts, sizes, survival }: Stage): Promise<Backup> {
  const host = hosts.get(world.holders[0]!)!;
  const over = new AbortController();
  const ports = {
    connection: host.connect(),
    clock: host.thread,
    signal: over.signal,
    sizes,
    disk: () => ({ totalBytes: ROOMY_BYTES, freeBytes: ROOMY_BYTES }),
    giveUp: (cause: unknown) => world.fail(new Error(`goesOn: an import fails for ${cause}`, { cause })),
  };
  const path = dice.pick([USUAL_PATH, `${USUAL_PATH}.before-synod`]);
  const program = await createImported(ports, { hostname: "importer", path }, async (files) => {
    const kernel = new Kernel((request) => host.thread.call(() => answer(files, request)));
    const writer = survival.successorOn(kernel, await describeMount(kernel));
    while (writer.history.at(-1)!.node(ROOT).entries.size < 2) await writer.act();
    await writer.sync();
    return writer;
  });
  over.abort();
  const { history, unanswered, synced } = program;
  return { ...(await saveBackup(host)), past: { history, unanswered, synced } };
}
