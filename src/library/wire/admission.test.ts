// Which replicas are accepted, and how copied data directories are noticed: a table of hellos, then sequences of runs
// (G2, F15).
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { Admission } from "./admission.js";
import type { Hello } from "./handshake.js";

const disk = (replica: number) => replica.toString(16).padStart(32, "0");
const SELF = { clusterId: "00000000000000aa", replica: 1, diskId: disk(1), incarnation: 3, run: 11 };

const hello = (changed: Partial<Hello> = {}): Hello => ({
  clusterId: SELF.clusterId,
  replica: 2,
  to: 1,
  diskId: disk(2),
  incarnation: 5,
  run: 22,
  knownVersion: 4,
  ...changed,
});

const admission = () =>
  new Admission(SELF, {
    isMember: (replica) => replica <= 3,
    refusal: ({ knownVersion }) => (knownVersion < 4 ? "it is old" : null),
  });

describe("admission of a hello", () => {
  const table: readonly [string, Partial<Hello>, number, RegExp | null][] = [
    ["a member", {}, 0, null],
    ["a member that we connected to", { to: 0 }, 2, null],
    ["another cluster", { clusterId: "00000000000000bb" }, 0, /cluster id is 00000000000000bb/],
    ["a replica that is not a member", { replica: 4 }, 0, /not a member/],
    ["a different replica than expected", { to: 0 }, 3, /replica 3 was expected at that address/],
    ["a replica that was looking for another one", { to: 3 }, 0, /looking for replica 3/],
    [
      "a replica that this one refuses for a reason of its own",
      { knownVersion: 3 },
      0,
      /replica 1 refuses replica 2 .*: it is old$/,
    ],
    ["ourselves", { ...SELF, to: 1 }, 0, /connected to itself/],
    ["another process with our id", { replica: 1, run: 12 }, 0, /another replica 1/],
  ];
  for (const [what, changed, dialled, expected] of table) {
    test(what, () => {
      const refusal = admission().refusal(hello(changed), dialled, "10.0.0.2");
      if (expected === null) assert.equal(refusal, null);
      else assert.match(String(refusal), expected);
    });
  }
});

describe("admission of runs", () => {
  test("the same run and a newer incarnation are accepted", () => {
    const door = admission();
    door.admit(hello());
    assert.equal(door.refusal(hello(), 0, ""), null);
    assert.equal(door.refusal(hello({ incarnation: 6, run: 23 }), 0, ""), null);
  });

  test("a lower incarnation means a restored copy", () => {
    const door = admission();
    door.admit(hello());
    assert.match(String(door.refusal(hello({ incarnation: 4 }), 0, "")), /older copy/);
  });

  test("another run with the same incarnation means a copied directory", () => {
    const door = admission();
    door.admit(hello());
    assert.match(String(door.refusal(hello({ run: 23 }), 0, "")), /copies of one data directory/);
  });

  test("another disk counts its own incarnations; whether it may vote is decided elsewhere", () => {
    const door = admission();
    door.admit(hello());
    assert.equal(door.refusal(hello({ diskId: disk(99), incarnation: 1, run: 5 }), 0, ""), null);
  });

  test("runs seen by another replica count as seen", () => {
    const door = admission();
    assert.equal(door.told(hello()), null);
    assert.match(String(door.refusal(hello({ run: 23 }), 0, "")), /copies/);
    assert.match(String(door.refusal(hello({ incarnation: 1 }), 0, "")), /older copy/);
    assert.equal(door.refusal(hello(), 0, ""), null);
  });

  test("two runs seen by two replicas are both refused until one of them restarts", () => {
    const door = admission();
    door.admit(hello());
    assert.match(String(door.told(hello({ run: 23 }))), /runs twice/);
    assert.equal(door.told(hello({ run: 23 })), null, "reported once");
    assert.match(String(door.refusal(hello(), 0, "")), /copies/);
    assert.match(String(door.refusal(hello({ run: 23 }), 0, "")), /copies/);
    assert.equal(door.refusal(hello({ incarnation: 6, run: 24 }), 0, ""), null);
  });

  test("a replica learns that it is running twice itself", () => {
    const door = admission();
    assert.equal(door.told(SELF), null);
    assert.equal(door.told({ ...SELF, incarnation: 2, run: 5 }), null, "an earlier run of it");
    assert.match(String(door.told({ ...SELF, run: 12 })), /replica 1 runs twice/);
  });

  test("runs are passed on, and the number remembered for one replica is limited", () => {
    const door = admission();
    for (let i = 0; i < 100; i += 1) door.admit(hello({ diskId: disk(i) }));
    assert.equal(door.sightings().length, 8);
    assert.equal(door.sightings().at(-1)!.diskId, disk(99));
  });

  test("replicas that are not members are not remembered", () => {
    const door = admission();
    assert.equal(door.told(hello({ replica: 9 })), null);
    assert.deepEqual(door.sightings(), []);
  });
});
