// Bugs in `synod/objects`: in the cache, alarms, `once`, effects, watches, migrations, batches and messages.
import type { Mutant } from "./mutant.js";

const OBJECTS = "src/objects/machine/objects.ts";
const RUN = "src/objects/machine/run";
const RUNNER = "src/objects/node/calls/runner.ts";
const OWN_CALLS = "src/objects/node/calls/own-calls.ts";

const BUGS: readonly Mutant[] = [
  {
    name: "objects cache removed",
    what: "a removed object stays in the cache",
    file: "src/objects/store/object-table.ts",
    find: "object.exists = row !== null;",
    replace: "object.exists ||= row !== null;",
  },
  {
    name: "objects cache refused",
    what: "the cache keeps a state that was refused as too large",
    file: `${RUN}/commands.ts`,
    find: "draft.reload(id);",
    replace: "",
  },
  {
    name: "objects alarm kept",
    what: "an alarm is not deleted when it runs",
    file: `${RUN}/alarms.ts`,
    find: ".slice(1)",
    replace: "",
  },
  {
    name: "objects alarm early",
    what: "the task for an alarm that is gone runs the next one, due or not",
    file: `${RUN}/alarms.ts`,
    find: "alarm === undefined || alarm.at > time",
    replace: "alarm === undefined",
  },
  {
    name: "objects alarm migrated",
    what: "a migration loses the alarms of its object",
    file: `${RUN}/commands.ts`,
    find: "alarms: object.alarms, state",
    replace: "alarms: [], state",
  },
  {
    name: "objects once refusal",
    what: "a call that was refused runs again",
    file: `${RUN}/calls.ts`,
    find: "keepResult(run, id, once, resultId, refusalRecord(error));",
    replace: ";",
  },
  {
    name: "objects once command",
    what: "two commands of an object share their idempotency keys",
    file: `${RUN}/calls.ts`,
    find: "resultIdOf(id, command, once)",
    replace: 'resultIdOf(id, "", once)',
  },
  {
    name: "objects once expired",
    what: "an expired result counts until a commit deletes it",
    file: `${RUN}/pins.ts`,
    find: "row.due > now",
    replace: "true",
  },
  {
    name: "objects once in flight",
    what: "a call does not see the result of the same call in a batch that is in flight",
    file: `${RUN}/pins.ts`,
    find: 'const row = draft.row("results", resultId);',
    replace: 'const row = draft.store.row("results", resultId);',
  },
  {
    name: "objects once unpinned",
    what: "the result of an effect's call expires while the effect is pending",
    file: `${RUN}/pins.ts`,
    find: "run.isLogged ? [] : effectsNamedIn(once)",
    replace: "[]",
  },
  {
    name: "objects effect failed",
    what: "an effect that has failed counts as done",
    file: "src/objects/node/leader/effects.ts",
    find: "const ending = failure === null",
    replace: "const ending = true",
  },
  {
    name: "objects watch first",
    what: "the first answer of a watch comes from a node that is behind",
    file: "src/objects/node/watches.ts",
    find: "await this.#catchUp(options.signal);",
    replace: "",
  },
  {
    name: "objects watch catalog",
    what: "a new initial state or version wakes no watch",
    file: OBJECTS,
    find: "this.onChange(null);",
    replace: "",
  },
  {
    name: "objects migration late",
    what: "a second node's logged migration of an object undoes the commands since the first",
    file: `${RUN}/migrations.ts`,
    find: "object?.shape !== from",
    replace: "object === null",
    // Few runs have a migration before Synod is upgraded.
    tests: "src/objects/machine/object-machine.test.ts",
  },
  {
    name: "objects batch anywhere",
    what: "a batch lands on another leader's state",
    file: OBJECTS,
    find: "after !== (this.lastBatch?.id ?? null) ||",
    replace: "(after === null && this.lastBatch !== null) ||",
  },
  {
    name: "objects batch counted",
    what: "the id of a batch is a plain counter",
    file: RUNNER,
    find: "return this.#prefix + this.#batches.toString(36);",
    replace: "return String(Number(this.#flights.at(-1)?.id ?? this.#objects.lastBatch?.id ?? 0) + 1);",
  },
  {
    name: "objects batch outdated",
    what: "a batch is applied under another catalog than its commands have seen",
    file: OBJECTS,
    find: " || generation !== this.catalog.generation",
    replace: "",
  },
  {
    name: "objects batch skipped",
    what: "the tasks of a batch that is skipped count as done",
    file: RUNNER,
    find: "isApplied === true",
    replace: "true",
  },
  {
    name: "objects logged late",
    what: "a logged call runs after the first batch",
    file: OBJECTS,
    find: "throw new Superseded();",
    replace: ";",
  },
  {
    name: "objects logged on a guess",
    what: "a new cluster logs calls until it knows the releases of its members",
    file: "src/objects/node/calls/group-log.ts",
    find: ': "undecided"',
    replace: ': "calls"',
  },
  {
    name: "objects calls reordered",
    what: "the calls that a node sends again lose their order",
    file: OWN_CALLS,
    find: "[...this.#pending].filter(",
    replace: "[...this.#pending].reverse().filter(",
  },
  {
    name: "objects class lost",
    what: "an error has its class only on the leader's node",
    file: OWN_CALLS,
    find: "objects.recordBefore(rerun)",
    replace: "undefined",
  },
  {
    name: "objects endless again",
    what: "a call that is sent again runs without a time limit",
    file: "src/objects/node/calls/forwarder.ts",
    find: 'task.kind === "call" && task.isRetry',
    replace: "false",
    also: [
      { file: "src/objects/node/calls/batch-maker.ts", find: "replica.hasSilentVoter", replace: "false" },
    ],
  },
  {
    name: "objects slow refused",
    what: "the short time limit refuses a command that is merely slow",
    file: `${RUN}/run.ts`,
    find: "limit.isFinal ? error",
    replace: "true ? error",
  },
  {
    name: "objects slow unreserved",
    what: "a leader that a slow command has deposed is overtaken by the next, again and again",
    file: RUNNER,
    find: "return isOver ? null",
    replace: "return true ? null",
  },
  {
    name: "objects message kept",
    what: "a message stays in its inbox when it has run",
    file: `${RUN}/messages.ts`,
    find: "removeFromInbox(run, queued);\n        return null;",
    replace: "return null;",
  },
  {
    name: "objects message overtakes",
    what: "an inbox runs its last message first",
    file: `${RUN}/messages.ts`,
    find: 'const [queued] = messagesIn(draft, "inboxes", id);',
    replace: 'const queued = [...messagesIn(draft, "inboxes", id)].at(-1);',
  },
  {
    name: "objects message dropped",
    what: "a message is refused because this release cannot run it",
    file: `${RUN}/messages.ts`,
    find: "error instanceof NotRun || message.isReturn",
    replace: "message.isReturn",
  },
  {
    name: "objects message blocks all",
    what: "a message that cannot run holds up the other inboxes",
    file: "src/objects/node/leader/messages.ts",
    find: "const { count, failures } = inbox;",
    replace:
      "const { count, failures } = inbox; if (failures === 0 && objects.store.database.notes.countIds('failed [\"message\"') > 0) return pause(replica, 500);",
  },
  {
    name: "objects refusal dropped",
    what: "a refusal is lost if the command that is told of it throws",
    file: `${RUN}/messages.ts`,
    find: " || message.isReturn",
    replace: "",
  },
];

export const OBJECT_MUTANTS: readonly Mutant[] = BUGS.map((bug) => ({
  ...bug,
  ...(bug.tests === undefined && { program: "verify/objects/main.ts --seeds 1-300" }),
  needsSqlite: true,
}));
