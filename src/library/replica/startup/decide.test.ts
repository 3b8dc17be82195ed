// What the library's options lead to, with each directory and reply. The server's are tested in `cli/etcd/serve/`.
import assert from "node:assert/strict";
import { test } from "node:test";
import { genesisOf, MEMBERS } from "../../../../test/support/trial-start.js";
import { clusterIdOf, defaultConfig } from "../../../paxos/cluster/genesis.js";
import { summaryOf } from "./asking.js";
import { type Directory, decide, type Replies, type StartSettings } from "./decide.js";

const cluster = defaultConfig("own", MEMBERS);
const clusterId = clusterIdOf(cluster);
const genesis = genesisOf(cluster);
const identity = {
  format: 2,
  clusterId,
  replica: 1,
  diskId: "1".repeat(32),
  incarnation: 1,
  genesisCrc: 1,
  cluster,
};
const own = { name: "a", address: "a:2380", token: "own" };
const assignment = (replica: number) => ({ replica, clusterId, genesis, members: MEMBERS, isWitness: false });

const SETTINGS = {
  "id 1": { kind: "numbered", id: 1, cluster },
  "id 2": { kind: "numbered", id: 2, cluster },
  named: { kind: "named", id: 1, cluster, joins: false },
  join: { kind: "join", ...own },
  discover: { kind: "discover", ...own, size: 3, quorum: "majority", witness: undefined },
} satisfies Record<string, StartSettings>;

const empty = { identity: null, genesis: null, hasTakenPart: false, nested: null };
const searching = { ...empty, identity: { ...identity, replica: 0, genesisCrc: 0 } };
const DIRECTORIES = {
  empty,
  searching,
  nested: { ...searching, nested: "/above" },
  "half pledged": { ...empty, identity: { ...identity, genesisCrc: 0 }, genesis },
  "half joined": {
    ...empty,
    identity: {
      ...identity,
      replica: 4,
      genesisCrc: 0,
      cluster: { ...cluster, members: [...MEMBERS.slice(1), { ...MEMBERS[0]!, id: 4 }] },
    },
  },
  unused: { ...empty, identity, genesis },
  used: { ...empty, identity, genesis, hasTakenPart: true },
  restored: {
    ...empty,
    identity: { ...identity, genesisCrc: 0, restored: { slot: 5, sum: "ab" } },
    hasTakenPart: true,
  },
} satisfies Record<string, Directory>;

const REPLIES = {
  none: null,
  "id 1": { kind: "assigned", assignment: assignment(1) },
  "id 1, other genesis": {
    kind: "assigned",
    assignment: { ...assignment(1), genesis: genesisOf({ ...cluster, witness: 3 }) },
  },
  "ids 4 and 5": summaryOf(["b", "c"], [{ place: assignment(4) }, { place: assignment(5) }], false),
  pledge: { kind: "pledge", assignment: assignment(1) },
  "refusal, early": summaryOf(["b"], [{ refusal: "not added", isFinal: true }], false),
  refusal: summaryOf(["b", "c"], [{ refusal: "not added", isFinal: true }, { silence: "down" }], true),
  forming: summaryOf(["b"], [{ refusal: "forming" }], true),
  silence: summaryOf(["b"], [{ silence: "down" }], true),
} satisfies Record<string, Replies | null>;

const TABLE: readonly [
  keyof typeof SETTINGS,
  keyof typeof DIRECTORIES,
  keyof typeof REPLIES,
  string | RegExp,
][] = [
  ["id 1", "empty", "none", "start as 1"],
  ["id 2", "searching", "none", "start as 2"],
  ["id 1", "nested", "none", /\/above has that of a replica/],
  ["id 1", "used", "none", "start as 1"],
  ["id 1", "restored", "none", "start as 1"],
  ["id 2", "unused", "none", /belongs to replica a, not to replica b/],
  ["id 2", "used", "none", /belongs to replica a, not to replica b/],
  ["named", "half joined", "none", /interrupted while it joined/],
  ["named", "unused", "none", "start as 1"],
  ["join", "empty", "none", "ask"],
  ["join", "empty", "refusal, early", "ask"],
  ["join", "empty", "refusal", /cannot join the cluster: not added$/],
  ["join", "empty", "silence", /no replica has answered at b \(down\)/],
  ["join", "empty", "ids 4 and 5", "start as 5"],
  ["join", "nested", "ids 4 and 5", "save 5, start as 5"],
  ["join", "unused", "none", "ask"],
  ["join", "unused", "ids 4 and 5", "save 5, start as 5"],
  ["join", "unused", "id 1, other genesis", "save 1, start as 1"],
  ["join", "unused", "refusal", /not added/],
  ["join", "unused", "forming", "start as 1"],
  ["join", "unused", "silence", "start as 1"],
  ["join", "used", "none", "start as 1"],
  ["join", "used", "ids 4 and 5", "start as 1"],
  ["join", "restored", "ids 4 and 5", /this data directory belongs to replica a/],
  ["discover", "empty", "none", "ask"],
  ["discover", "searching", "pledge", "save 1, ask"],
  ["discover", "nested", "pledge", /\/above has that of a replica/],
  ["discover", "nested", "ids 4 and 5", "save 5, start as 5"],
  ["discover", "half pledged", "id 1", "save 1, start as 1"],
  ["discover", "unused", "none", "ask"],
  ["discover", "unused", "id 1", "start as 1"],
  ["discover", "used", "none", "start as 1"],
  ["discover", "used", "pledge", "start as 1"],
  ["discover", "restored", "none", "start as 1"],
];

for (const [settings, directory, replies, expected] of TABLE) {
  test(`settings: ${settings}; directory: ${directory}; replies: ${replies}`, () => {
    const outcome = (): string => {
      const { config, newOwner } = decide(SETTINGS[settings], DIRECTORIES[directory], REPLIES[replies]);
      return `${newOwner ? `save ${newOwner.replica}, ` : ""}${config ? `start as ${config.id}` : "ask"}`;
    };
    if (typeof expected === "string") assert.equal(outcome(), expected);
    else assert.throws(outcome, expected);
  });
}
