// The metadata of a state after changes of the members: voters 4 and 5, who took over from 1 to 3, and a roster.

import { encodeMeta } from "../../src/library/replica/state/meta.js";
import { encodeRoster, firstRoster, rosterAfter } from "../../src/paxos/cluster/roster.js";
import { Sessions } from "../../src/paxos/cluster/sessions.js";
import { majorityOf } from "../../src/paxos/terms/membership.js";

const member = (id: number) => ({ id, diskId: `${id}`.repeat(32) });

export function metaAfterChanges(): Uint8Array {
  const genesis = { members: [1, 2, 3].map(member), token: "old", alpha: 64, digestInterval: 1024 };
  const roster = { ...firstRoster({ ...genesis, quorum: "majority" }), nextId: 9, version: 4 };
  const sessions = new Sessions();
  sessions.execute({ origin: 1, incarnation: 7, number: 1, settled: 0, payload: new Uint8Array(0) });
  return encodeMeta({
    sessions,
    noted: null,
    periods: {
      first: { from: 1, membership: majorityOf([1, 2, 3]) },
      next: { from: 66, membership: majorityOf([4, 5]) },
    },
    roster: rosterAfter(null, 3, encodeRoster(0, roster))!,
  });
}
