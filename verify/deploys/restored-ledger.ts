// A program with a state machine of its own in the hands of the operator who leaves a restore step in.
import { isBusy } from "../../src/library/replica/calls/errors.js";
import { restoreOffline } from "../world/backups.js";
import type { RestoredProduct, Surroundings } from "../world/restoring-operator.js";
import { NO_MEMBERS, Site } from "../world/site.js";
import { LedgerMachine } from "./ledger-machine.js";
import { ledgerWith } from "./program.js";

export function restoredLedger({
  log,
  dice,
  settings,
  backups,
}: Surroundings): RestoredProduct<LedgerMachine> {
  const site = new Site(log, dice, settings, NO_MEMBERS);
  const succeeds = (call: Promise<unknown>): Promise<boolean> =>
    call.then(
      () => true,
      (error: unknown) => (isBusy(error) ? false : Promise.reject(error)),
    );
  return {
    site,
    add: (name) => site.connect(Object.assign(new LedgerMachine(site, name, () => {}), { backups })),
    restore: (machine, backup) => restoreOffline(site, machine, backup, async () => ledgerWith(0)),
    write: ({ ledger }) => succeeds(ledger!.commands.deposit(1)),
    read: ({ ledger }, local) => succeeds(ledger!.queries.entries(undefined, { local })),
    alarmsOf: ({ ledger }) => ledger?.status().alarms ?? [],
  };
}
