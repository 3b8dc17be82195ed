// Wrong readings of the rules for callers' results and for repeated commands (X1, X2).
import type { Mutant } from "./mutant.js";

const PROPOSALS = "src/library/replica/calls/proposals.ts";
const SESSIONS = "src/paxos/cluster/sessions.ts";

export const REPLICA_MUTANTS: readonly Mutant[] = [
  {
    name: "M36",
    what: "a command that is chosen twice is executed twice",
    file: SESSIONS,
    find: "if (session.executed.has(number))",
    replace: "if (false)",
    caughtBy: { search: "cluster", check: "exactlyOnce" },
  },
  {
    name: "M36 restart",
    what: "the table of sessions is not taken over from the committed state",
    file: "src/library/replica/startup/open-directory.ts",
    find: "held.slot === 0 ? { sessions: new Sessions(), noted: null } : decodeMeta(held.meta)",
    replace: "{ sessions: new Sessions(), noted: null }",
    caughtBy: { search: "cluster", check: "sameStates" },
  },
  {
    name: "M6",
    what: "a replica whose disk was wiped joins again under its id, and nobody minds",
    file: "src/library/replica/peers/bootstrap.ts",
    find: "if (!this.#isComplete && !isMissing && own !== this.#diskId)",
    replace: "if (false)",
    also: [
      {
        file: "src/library/replica/peers/bootstrap.ts",
        find: "if ((diskOf(from) ?? disk) !== disk)",
        replace: "if (false)",
      },
      {
        file: "src/library/replica/peers/bootstrap.ts",
        find: "return (this.#expected(peer) ?? diskId) === diskId;",
        replace: "return true;",
      },
    ],
    caughtBy: { search: "cluster", scenario: "lost-forming", check: "staysOut" },
  },
  {
    name: "F15",
    what: "a replica votes when it holds the genesis, whether all others hold it or not",
    file: "src/library/replica/peers/bootstrap.ts",
    find: "if (!this.#confirmed.has(id))\n                return step;",
    replace: "",
    caughtBy: { search: "cluster", scenario: "lost-forming", check: "staysOut" },
  },
  {
    name: "M37",
    what: "an answer is given when its slot is known chosen, executed or not",
    file: "src/library/replica/calls/reads.ts",
    find: "if (slot <= appliedUpTo) {",
    replace: "if (slot >= 0) {",
    caughtBy: { search: "cluster", check: "history" },
  },
  {
    name: "M38",
    what: "a replica that stops calls the commands in flight failed",
    file: PROPOSALS,
    find: "pending.reject(new OutcomeUnknown(",
    replace: "pending.reject(new Closed(",
    caughtBy: { search: "cluster", check: "history" },
  },
  {
    name: "F7",
    what: "replicas with other settings are not refused at the handshake",
    file: "src/library/wire/admission.ts",
    find: "if (hello.clusterId !== clusterId)",
    replace: "if (false)",
    caughtBy: { search: "cluster", check: "progress" },
  },
  {
    name: "F13",
    what: "a number below the highest one seen is a duplicate",
    file: SESSIONS,
    find: "if (session.executed.has(number))",
    replace: "if (number < Math.max(0, ...session.executed))",
    caughtBy: { search: "cluster", check: "progress" },
  },
  {
    name: "F13 lives",
    what: "a replica that restarts counts from one in the same session",
    file: SESSIONS,
    find: "if (session === undefined || incarnation > session.incarnation) {",
    replace: "if (session === undefined) {",
    caughtBy: { search: "cluster", check: "progress" },
  },
  {
    name: "F17",
    what: "a command without an outcome in time is called failed",
    file: PROPOSALS,
    find: "new OutcomeUnknown(`no outcome",
    replace: "new Unavailable(`no outcome",
    caughtBy: { search: "cluster", scenario: "late-messages", check: "history" },
  },
  {
    name: "F31",
    what: "a closed connection is an outage, before a reconnect was tried",
    file: "src/library/node/network/peer.ts",
    find: "this.presence.expect();\n        if (this.#shortLives",
    replace: "this.presence.down();\n        if (this.#shortLives",
    caughtBy: { tests: "src/library/node/network/tcp-network.test.ts" },
  },
  {
    name: "F32",
    what: "a command that the machine refuses is taken for a bug, which ends the replica",
    file: "src/library/replica/state/executor.ts",
    find: "if (thrown instanceof StateCorrupt || thrown instanceof MachineMismatch)",
    replace: "if (thrown instanceof Error)",
    also: [
      {
        file: "src/server/kv/requests/apply.ts",
        find: '{ kind: "refused", revision: store.revision, refusal: outcome }',
        replace: '(() => { throw new Error("nobody proposes this"); })()',
      },
    ],
    caughtBy: { search: "cluster", check: "nobody proposes this" },
  },
];
