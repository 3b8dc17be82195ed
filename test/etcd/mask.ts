// Masks what may differ between two clusters: ids, sizes, slots, terms, versions, times, names and addresses, and the
// column widths of tables, which depend on them.

import { withAsciiBorders } from "./earlier-output.js";

const MASKS: readonly (readonly [RegExp, string])[] = [
  // etcd's client also writes log messages.
  [/^\{"level".*\n/gm, ""],
  // etcdctl runs this program before it asks for a password.
  [/^\S*stty: .*\n/gm, ""],
  [/(?:http:\/\/)?127\.0\.0\.1:\d+/g, "ADDRESS"],
  [/\breplica-\d\b/g, "NAME"],
  // JSON; nested headers contain none of these.
  [/"(cluster_id|member_id|memberID|raft_term|leader|ID)":[1-9]\d*/g, '"$1":N'],
  [/"(cluster_id|member_id|ID)":"[\da-f]+"/g, '"$1":N'],
  [/"(dbSize|dbSizeInUse|dbSizeQuota|raftIndex|raftTerm|raftAppliedIndex)":[1-9]\d*/g, '"$1":N'],
  [/"(version|storageVersion)":"[\d.]+"/g, '"$1":"V"'],
  [/"took":"[\d.]+[mµ]?s"/g, '"took":"T"'],
  [/"hash":\d+/g, '"hash":N'],
  // Output in the `fields` format.
  [
    /^"(ClusterID|MemberID|Hash|RaftTerm|RaftIndex|RaftAppliedIndex|DBSize\w*|Leader|ID)" : [1-9a-f][\da-f]*$/gm,
    '"$1" : N',
  ],
  [/^"(Version|StorageVersion)" : "[\d.]+"$/gm, '"$1" : "V"'],
  [/^"Took" : [\d.]+[mµ]?s$/gm, '"Took" : T'],
  // Lines and tables.
  [/(?<=lease |Member |cluster |^)[\da-f ]{4}[\da-f]{12}(?= |$)/gm, "ID"],
  [/remaining\(\d+s\)/g, "remaining(N)"],
  [/"(ttl|id)":[1-9]\d*/g, '"$1":N'],
  [/^"(TTL)" : [1-9]\d*$/gm, '"$1" : N'],
  [/(took(?: =)?) [\d.]+[mµ]?s/g, "$1 T"],
  [/^ADDRESS, \d+(?=, \d+$)/gm, "ADDRESS, HASH"],
  [/-{2,}/g, "-"],
  [/ {2,}/g, " "],
  [/^\| ADDRESS \| (true|false) \| [\d.]+[mµ]?s \|/gm, "| ADDRESS | $1 | T |"],
  [/^\| ADDRESS \| \d+(?= \| \d+ \|$)/gm, "| ADDRESS | HASH"],
  [/\b[\da-f]{12,16}(?=,| \|)/g, "ID"],
  [/(?<=[,|] )\d\.\d+\.\d+(?=,| \|)/g, "V"],
  [/(?<=[,|] )(?:[\d.]+ [kMGT]?B|\d+%)(?=,| \|)/g, "SIZE"],
  [/((?:true|false)(?:,| \|)) \d+(,| \|) \d+(,| \|) \d+/g, "$1 N$2 N$3 N"],
];

export function mask(text: string): string {
  return MASKS.reduce((masked, [pattern, by]) => masked.replace(pattern, by), withAsciiBorders(text));
}

/** For commands sent to all members: their order and the leader may differ. */
export function maskOrder(text: string): string {
  const rows = mask(text)
    .replace(/^\[?(.*?)\]?$/gm, "$1")
    .replaceAll("},{", "},\n{");
  return rows.split("\n").sort().join("\n");
}
