// What a campaign must come across, or it has shown too little.

const COMMON = [
  "an alarm runs",
  "an alarm succeeds after a failure",
  "an alarm is cancelled or replaced",
  "an object is removed with its alarms",
  "an object would be too large",
  "a repeated call gets the first result",
  "a repeated call gets the first refusal",
  "a call is repeated after its result has expired",
  "an effect runs twice",
  "an alarm migrates its object",
  "an object has two migrations at once",
  "a migration fails",
  "a command is not in force yet",
  "a listing has several pages",
  "a node stops in order",
  "all nodes lose their power",
  "a node loses its disk",
] as const;

export const SITUATIONS = [
  ...COMMON,
  "a node installs a snapshot",
  "a node is added and another is removed",
  "a cluster has discovery, a witness and a leader lease",
] as const;

export const SHARD_SITUATIONS = [
  ...COMMON,
  "a routed call arrives twice",
  "only some calls of a batch run",
  "a copy is sent a snapshot",
  "a copy fails on a live node",
  "a node joins as a learner of the directory",
  "a node is drained",
  "a node is drained during a move",
  "a node loses data during a move",
  "a node dies for good",
  "a node loses the folder of a copy",
  "a node comes back after its removal",
  "a node is away too briefly to be replaced",
  "the directory loses its majority during a move",
  "calls go on without the directory",
  "the leader of an idle shard is frozen",
  "one shard is down while its nodes serve the others",
  "a drain moves a shard that has a copy down",
  "a move is given up, and no other node can take the copy",
  "a node has several hosts",
  "requests fill the window between two nodes",
  "a backup is taken during a move",
  "a backup is taken while a node is down",
  "a backup is interrupted",
  "a backup is restored with another number of shards",
  "a restored object has an alarm",
  "a restored object has a pending effect",
  "a restored object has the result of a call",
  "Synod is upgraded",
  "a cluster has discovery, zones and a leader lease",
] as const;

export type Situation = (typeof SITUATIONS | typeof SHARD_SITUATIONS)[number];
