// Bugs in the parts of a member above its replica, which only the simulated server runs.
import type { Mutant } from "./mutant.js";

const BUGS: readonly Mutant[] = [
  {
    name: "M80 buffer",
    what: "a list's buffer is used again before its last piece has been sent",
    file: "src/server/etcd/services/lists.ts",
    find: "await call.sendParts(part === piece",
    replace: "if (list.isDone) list.recycle(); await call.sendParts(part === piece",
  },
  {
    name: "M81 quota",
    what: "a put is accepted although the store has reached its quota",
    file: "src/server/kv/state/cluster-limits.ts",
    find: "if (this.isFull || this.isRaised(AlarmType.NOSPACE))",
    replace: "if (this.isRaised(AlarmType.NOSPACE))",
  },
  {
    name: "M81 count",
    what: "what a compaction frees is not counted",
    file: "src/server/kv/state/cluster-limits.ts",
    find: "change.count.compactRevision > state.count.compactRevision",
    replace: "state.count.compactRevision === NOT_COUNTED",
  },
  {
    name: "M82 young",
    what: "automatic compaction takes the newest revision in place of the oldest",
    file: "src/server/member/compaction-schedule.ts",
    find: "this.#revisions[0] ?? 0",
    replace: "this.#revisions.at(-1) ?? 0",
  },
  {
    name: "M83 stale",
    what: "a scheduled backup is saved without catching up first",
    file: "src/library/node/backup/scheduled-backups.ts",
    find: "await replica.catchUp();",
    replace: "",
  },
  {
    name: "M84 no leader",
    what: "a member that knows no leader skips its first catch-up",
    file: "src/server/etcd/auth/gate.ts",
    find: "!mustWait && (isFine || isStuck)",
    replace: "isStuck || (!mustWait && isFine)",
  },
  {
    name: "M84 early watch",
    what: "a watch is created before the member's first catch-up",
    file: "src/server/etcd/services/watch-stream.ts",
    find: "catchUp.holdsWatches ||",
    replace: "",
  },
  {
    name: "M84 waiter",
    what: "a waiter that is denied leaves its key in the queue",
    file: "src/server/etcd/services/key-queue.ts",
    find: "this.#options.access.member",
    replace: "call.caller",
  },
  {
    name: "M84 holders",
    what: "a change of a role does not reach its users",
    file: "src/server/kv/state/accounts.ts",
    find: "this.#holders.get(change.name)",
    replace: "[]",
  },
  {
    name: "M84 overtaken",
    what: "a new watch misses a put that was sent after it",
    file: "src/server/etcd/services/watch-starts.ts",
    find: "Math.min(caughtUp, starting.latest)",
    replace: "caughtUp",
  },
  {
    name: "M84 watch",
    what: "a watch goes on after its right was revoked",
    file: "src/server/etcd/services/watch-stream.ts",
    find: "if (cancelReason === null)",
    replace: "if (true)",
  },
  {
    name: "M85 timer",
    what: "a timer of the services outlives an orderly stop",
    file: "src/server/etcd/api.ts",
    find: "[sessions, alarms,",
    replace: "[alarms,",
  },
  {
    name: "M85 drain",
    what: "a member closes its replica while it still has calls to answer",
    file: "src/server/member/member.ts",
    find: "await this.#listener?.close();",
    replace: "void this.#listener?.close();",
  },
  {
    name: "M85 listed",
    what: "a member is ready while the cluster lists it without its client URLs",
    file: "src/server/member/member.ts",
    find: "await this.#untilListed();",
    replace: "",
  },
  {
    name: "M86 age",
    what: "a read with maxAgeMs is answered from a state of any age",
    file: "src/library/replica/calls/recent-reads.ts",
    find: "if (age >= maxAgeMs)",
    replace: "if (age === Infinity)",
  },
  {
    name: "G4 mark first",
    what: "an ousted member moves its mark together with its data, so that an interruption splits the data",
    file: "src/library/node/directory/set-aside.ts",
    find: "[names, [OUSTED_NAME]]",
    replace: "[[OUSTED_NAME, ...names]]",
  },
  {
    name: "G4 remains",
    what: "a member that was interrupted while it set its data aside is refused for its missing identity",
    file: "src/library/node/directory/whole-directory.ts",
    find: "if ((await disk.list()).includes(OUSTED_NAME))",
    replace: "if (false)",
  },
];

export const SERVER_MUTANTS: readonly Mutant[] = BUGS.map((bug) => ({
  ...bug,
  search: "server",
}));
