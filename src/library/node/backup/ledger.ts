// Keeps a cluster's record of its backups in the roster.
import { type HostPort, hostPortText } from "../../../base/host-port.js";
import { allKnow } from "../../../base/protocol-versions.js";
import { type LocalReplica, saveBackupRecord } from "../../replica/members/member-path.js";
import type { RestoredFrom } from "../../wal/identity.js";
import type { Ledger } from "./ownership.js";

/** `discover` is empty without discovery. */
export function ledgerOf(
  replica: LocalReplica & {
    readonly hasBegunEmpty: boolean;
    readonly restoredFrom: RestoredFrom | undefined;
  },
  discover: readonly HostPort[],
): Ledger {
  return {
    isKept: () => allKnow(replica.roster, "backupRecord"),
    hasBegunEmpty: () => replica.hasBegunEmpty && allKnow(replica.roster, "emptyStart"),
    origin() {
      const from = replica.restoredFrom;
      return from?.place === undefined ? undefined : { place: from.place, slot: from.slot };
    },
    record: () => replica.roster?.backups,
    site: () => ({
      discover: discover.map(hostPortText),
      addresses: Object.fromEntries(
        replica.members().flatMap(({ id, address }) => (address ? [[id, address]] : [])),
      ),
    }),
    save: (record) => saveBackupRecord(replica, record),
  };
}
