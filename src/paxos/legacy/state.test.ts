// Programs that were written for release 0.9.0 or earlier read these fields of `Paxos.state`.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Cluster } from "../../../test/core/cluster.js";

test("the state of a leader, and a copy of it, show the fields of 0.9.0 under their old names", () => {
  const cluster = new Cluster({ replicas: 3 });
  cluster.elect(1);
  cluster.propose(1, "x");
  cluster.run(200);
  cluster.sync(1);
  const core = cluster.core(1);
  const expected = {
    noticedLeader: 1,
    noticedBallot: core.promised,
    catchUpUntil: 0,
    announcedUpTo: 1,
    announceAt: Number.POSITIVE_INFINITY,
    recordedUpTo: 1,
    unsyncedChosen: [],
    durableUpTo: 1,
    told: [],
    preparedAnewAt: -1,
    slowAt: 0,
    longPromise: null,
    settledFrom: 0,
    offeredUntil: 0,
    asksWitness: false,
    renewAt: 0,
    hiddenUpTo: Number.POSITIVE_INFINITY,
    noticedLost: { slots: [], from: 0, unheard: [] },
    isFull: false,
    leadFullUntil: 0,
    fullHandovers: 0,
    hasLetOthersRun: false,
    isQuorumFull: false,
    noticedFull: false,
  };
  for (const { state } of [core, core.copy()]) {
    const shown = Object.keys(expected).map((name) => [name, Reflect.get(state, name)]);
    assert.deepEqual(Object.fromEntries(shown), expected);
    assert.equal(state.constructor.name, "PaxosState");
  }
});
