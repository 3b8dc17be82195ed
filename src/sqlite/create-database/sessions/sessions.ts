// What the sessions of one replica share.

import { LockKeeper } from "../../../sql/writers/lock-keeper.js";
import type { Timeouts } from "../../../sql/writers/writer-queue.js";
import { Access, type DatabaseReplica } from "./access.js";
import { answerTrials } from "./mixed-versions.js";
import { Reservation } from "./reservation.js";
import { answerAboutRoom } from "./room.js";
import { Writers } from "./writers.js";

export interface Sessions extends Timeouts {
  readonly access: Access;
  readonly writers: Writers;
}

/** Call this once for a replica. */
export function sessionsOf(replica: DatabaseReplica, timeouts: Timeouts): Sessions {
  const access = new Access(replica);
  new LockKeeper(replica, (onChange) => new Reservation(replica, onChange));
  answerTrials(access);
  answerAboutRoom(replica);
  return { ...timeouts, access, writers: new Writers(access, timeouts.busyTimeoutMs) };
}
