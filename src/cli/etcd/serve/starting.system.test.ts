// What a start does, for each data directory, settings and reply of the other members. The words of each row are those
// of the tables in docs/etcd-server/starting.md.

import assert from "node:assert/strict";
import { mkdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { readText } from "../../../../test/support/checkout.js";
import { scratchFolder } from "../../../../test/support/scratch-folder.js";
import {
  genesisOf,
  type History,
  MEMBERS,
  makeDirectory,
  trialStart,
} from "../../../../test/support/trial-start.js";
import type { Reply } from "../../../library/wire/newcomer.js";
import { clusterIdOf, defaultConfig } from "../../../paxos/cluster/genesis.js";

type Flags = Readonly<Record<string, string>>;
type Directory = History | ((path: string) => Promise<unknown>);
type Case = readonly [directory: Directory, flags: Flags, outcome: string | RegExp, reply?: Reply];

const EMPTY: Directory = async () => {};
const FORMING: History = { isFormed: false };
const UNUSED: History = { hasVoted: false };
const USED: History = { given: { peerUrl: "http://a:2380" } };
const RESTORED: History = { isRestored: true, isFormed: false };
const near = (where: string, history?: History) => (path: string) =>
  makeDirectory(join(path, where), history);
const damaged = (damage: (path: string) => Promise<unknown>) => (path: string) =>
  makeDirectory(path).then(() => damage(path));

const HOME = "a=http://a:2380,b=http://b:2380,c=http://c:2380";
const NAMED = { name: "a" };
const LISTED = { ...NAMED, "initial-cluster": HOME };
const MOVED = { ...NAMED, "initial-cluster": HOME.replace("a:", "x:") };
const EXISTING = { ...LISTED, "initial-cluster-state": "existing" };
const OTHER_TOKEN = { "initial-cluster-token": "other" };
const DISCOVER = {
  ...NAMED,
  discover: "a,b,c",
  "cluster-size": "3",
  "peer-secret-file": "unused",
  "initial-advertise-peer-urls": "https://a:2380",
};
const DISCOVER_ONE = { ...DISCOVER, discover: "a", "cluster-size": "1" };

const CLUSTER = defaultConfig("synod-cluster", MEMBERS);
const SILENT = { silence: "ECONNREFUSED" };
const REFUSED = { refusal: "add it first", isFinal: true };
const ASSIGNED: Reply = {
  place: {
    replica: 4,
    clusterId: clusterIdOf(CLUSTER),
    genesis: genesisOf(CLUSTER),
    isWitness: false,
    members: [...MEMBERS.slice(1), { ...MEMBERS[0]!, id: 4 }],
  },
};

const THREE = "1 a=a:2380, 2 b=b:2380, 3 c=c:2380";
const FORMS = `forms synod-cluster as 1; ${THREE}`;
const RESUMES = `is in synod-cluster as 1; ${THREE}`;
const JOINS = "is in synod-cluster as 4; 2 b=b:2380, 3 c=c:2380, 4 a=a:2380";

const TABLE: Readonly<Record<string, readonly Case[]>> = {
  "empty | no other members | not asked | founds a cluster of one": [
    [EMPTY, {}, "is in synod-cluster as 1; 1 default=localhost:2380"],
  ],
  "empty | `--initial-cluster` | not asked | founds a cluster once all have met": [
    [EMPTY, LISTED, FORMS],
    [EMPTY, { ...LISTED, name: "c", witness: "c" }, `forms synod-cluster as witness 3; ${THREE}; witness 3`],
    [EMPTY, { ...LISTED, "quorum-accept": "3" }, `${FORMS}; writes need 3`],
  ],
  "empty | `--discover` | all answer, and none has a cluster | founds a cluster": [
    [EMPTY, DISCOVER_ONE, "is in synod-cluster as 1; 1 a=a:2380", SILENT],
  ],
  "empty | `--discover` | one is silent, or has a cluster without discovery | waits, and logs why": [
    [EMPTY, DISCOVER, /^waits: waiting for an answer from b:2380/, SILENT],
    [EMPTY, DISCOVER, /^waits: the member at b:2380 has a cluster/, REFUSED],
  ],
  "empty, directly above or below a member's | any but `existing` | not asked, or with `--discover` have no cluster | is refused, and names that directory":
    [
      ...[{}, LISTED, DISCOVER_ONE].flatMap((flags): Case[] => [
        [near("..", RESTORED), flags, /has no data, but \S+synod-test-\w+ has that of a member/],
        [near("old"), flags, /has no data, but \S+old has that of a member/],
      ]),
      [near("../old"), LISTED, FORMS],
      [near("old/deeper"), LISTED, FORMS],
      [near("ousted-1"), LISTED, FORMS],
      [(path) => writeFile(join(path, "..", "identity"), "of another program"), LISTED, FORMS],
      [(path) => trialStart({ ...DISCOVER, "data-dir": join(path, "searching") }, SILENT), LISTED, FORMS],
      [(path) => makeDirectory(path, FORMING).then(() => near("old")(path)), LISTED, FORMS],
      ...[EXISTING, DISCOVER].map((flags): Case => [near("old"), flags, JOINS, ASSIGNED]),
    ],
  "empty or unused | `existing` or `--discover` | give it an id | joins with that id": [
    EMPTY,
    FORMING,
    UNUSED,
  ].flatMap((directory) => [EXISTING, DISCOVER].map((flags): Case => [directory, flags, JOINS, ASSIGNED])),
  "empty or unused | `existing` | have no id for it | fails after 5 seconds: add or replace the member first":
    [EMPTY, FORMING, UNUSED].map((directory) => [
      directory,
      EXISTING,
      "cannot join the cluster: add it first",
      REFUSED,
    ]),
  "empty or unused | `existing` | are silent | fails after 5 seconds, unless it has met its cluster before": [
    [
      EMPTY,
      EXISTING,
      /^cannot join the cluster: no member has answered at b:2380 \(ECONNREFUSED\), c/,
      SILENT,
    ],
    [FORMING, EXISTING, /^cannot join the cluster: no member has answered/, SILENT],
    [UNUSED, EXISTING, RESUMES, SILENT],
  ],
  "unused | `--initial-cluster` | not asked | goes on founding; addresses can be corrected, but not the token or the size":
    [
      [FORMING, LISTED, FORMS],
      [UNUSED, LISTED, RESUMES],
      [FORMING, MOVED, FORMS.replace("a:", "x:")],
      [FORMING, { ...LISTED, ...OTHER_TOKEN }, /whose token is "synod-cluster", not "other"/],
      [FORMING, NAMED, /which consists of a, b, c, not of a:/],
    ],
  "used | the same, outdated, or only `--name` | not asked | resumes": [
    ...[NAMED, LISTED, EXISTING, DISCOVER].map((flags): Case => [USED, flags, RESUMES]),
    [
      USED,
      { ...NAMED, "initial-cluster": "gone=http://gone:1", witness: "gone", "quorum-accept": "5" },
      RESUMES,
    ],
    [{ token: "own" }, NAMED, `is in own as 1; ${THREE}`],
    [{ witness: 1 }, NAMED, `is in synod-cluster as witness 1; ${THREE}`],
    [
      { members: [MEMBERS[0]!, { ...MEMBERS[1]!, id: 7 }] },
      LISTED,
      "is in synod-cluster as 1; 1 a=a:2380, 7 b=b:2380",
    ],
    [
      { given: { peerUrl: "http://x:2380" } },
      MOVED,
      new RegExp(`^${RESUMES}; this member stays at http://a:2380`),
    ],
  ],
  "used | its URL, but neither `--name` nor `--initial-cluster` | not asked | resumes, and keeps its name": [
    [
      { founders: [{ ...MEMBERS[0]!, address: "localhost:2380" }] },
      {},
      "is in synod-cluster as 1; 1 a=localhost:2380",
    ],
    [USED, { "listen-peer-urls": "http://a:2380" }, RESUMES],
  ],
  "used | a new peer URL | not asked | resumes, and moves there": [
    [USED, MOVED, RESUMES.replace("a:", "x:")],
    [USED, { ...DISCOVER, "initial-advertise-peer-urls": "https://x:2380" }, RESUMES.replace("a:", "x:")],
  ],
  "used | a new `--name` | not asked | resumes, and is renamed": [
    [USED, { name: "z", "initial-cluster": HOME.replace("a=", "z=") }, RESUMES.replace("a=", "z=")],
    [USED, { ...DISCOVER, name: "z" }, RESUMES.replace("a=", "z=")],
  ],
  "used | a new name and a new URL, without `--discover` | not asked | is refused: change one at a time": [
    [USED, { name: "z", "initial-cluster": "z=http://z:2380" }, /which has a at a:2380, not z at z:2380/],
    [USED, {}, /which has a at a:2380, not default at localhost:2380/],
  ],
  "used | those of another member, or another token | not asked | is refused": [
    LISTED,
    EXISTING,
    DISCOVER,
  ].flatMap((flags): Case[] => [
    [USED, { ...flags, name: "b" }, /belongs to member a, not to member b/],
    [USED, { ...flags, ...OTHER_TOKEN }, /token (is )?"synod-cluster", not "other"/],
  ]),
  "last used by 0.1.0 | must list the same members and token | not asked | resumes": [
    [{ isOfFirstRelease: true }, LISTED, RESUMES],
    [{ isOfFirstRelease: true }, NAMED, /which consists of members 1, 2, 3, not of a:/],
  ],
  "just restored | its name; the rest may be outdated | not asked | founds the cluster that the restore describes":
    [
      ...[NAMED, LISTED, EXISTING, DISCOVER].map((flags): Case => [RESTORED, flags, FORMS]),
      [{ ...RESTORED, witness: 3 }, { ...LISTED, witness: "b" }, `${FORMS}; witness 3`],
      [RESTORED, { ...LISTED, "quorum-accept": "3" }, `${FORMS}; writes need 3`],
      [
        RESTORED,
        { ...MOVED, ...OTHER_TOKEN, "quorum-accept": "3" },
        new RegExp(`^${FORMS}; this member stays .*; ignoring`),
      ],
      [RESTORED, { ...MOVED, "listen-peer-urls": "http://x:2380" }, FORMS.replace("a:", "x:")],
    ],
  "restored, then used | another token | not asked | resumes with a warning; is refused if the URL is new too":
    [
      [
        { ...USED, isRestored: true },
        { ...EXISTING, ...OTHER_TOKEN },
        new RegExp(`^${RESUMES}; ignoring --initial-cluster-token`),
      ],
      [
        { ...USED, isRestored: true },
        { ...MOVED, ...OTHER_TOKEN },
        /whose token is "synod-cluster", not "other"/,
      ],
    ],
  "incomplete, half restored, or etcd's | any | not asked | is refused": [LISTED, EXISTING, DISCOVER].flatMap(
    (flags): Case[] => [
      [damaged((path) => rm(join(path, "identity"))), flags, /the file "identity" is missing/],
      [
        damaged((path) => writeFile(join(path, "genesis"), "x")),
        flags,
        /"genesis" of this data directory is damaged/,
      ],
      [(path) => mkdir(join(path, "restoring"), { recursive: true }), flags, /a restore .* was interrupted/],
      [(path) => mkdir(join(path, "member", "wal"), { recursive: true }), flags, /contains data of etcd/],
    ],
  ),
};

for (const [row, cases] of Object.entries(TABLE)) {
  test(row, async () => {
    for (const [directory, flags, expected, reply] of cases) {
      const path = join(scratchFolder(), "data");
      await (typeof directory === "function" ? directory(path) : makeDirectory(path, directory));
      const outcome = await trialStart({ ...flags, "data-dir": path }, reply);
      const isRight = typeof expected === "string" ? outcome === expected : expected.test(outcome);
      assert.ok(
        isRight,
        `${JSON.stringify([directory, flags])}\n     got: ${outcome}\nexpected: ${expected}`,
      );
    }
  });
}

test("docs/etcd-server/starting.md has these rows", () => {
  const rows = readText("docs/etcd-server/starting.md").match(/^\| (?!data directory)(?:[^|\n]+\|){4}$/gm);
  assert.deepEqual(
    rows,
    Object.keys(TABLE).map((row) => `| ${row} |`),
  );
});
