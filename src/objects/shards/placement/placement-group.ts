// The placement group: a Paxos group of which every node is a member, and whose state is the plan. Its roster is the
// list of nodes and its connections are theirs, so a node joins, is recognized and leaves exactly as a replica does.

import { assert } from "../../../base/assert.js";
import { MachineMismatch } from "../../../library/for-products/errors.js";
import { jsonMachine, type StateMachine } from "../../../library/for-products/machines.js";
import type { EmbeddedParts } from "../../../library/for-products/replicas.js";
import {
  type CheckedReplica,
  CORRECT_SHARDS,
  checkReplica,
  type EmbeddedReplica,
  embed,
  type OwnOptions,
  type Replica,
  type ReplicaOptions,
  startReplica,
  tokenWithShards,
} from "../../../library/for-products/replicas.js";
import { type Entries, isRetired, withoutType } from "../../machine/catalog.js";
import { typeInUse } from "../../machine/run/purging.js";
import { checkVersions } from "../../machine/shapes.js";
import type { Plan } from "../mesh/plan.js";
import { placementWording } from "../wording.js";

/** A released format, which only `revisePlan` and the machine know. */
type Command = { readonly planShards: readonly [revision: number, changes: Partial<Plan>] };

/** `restored` is here only until the first plan takes it over. */
export interface PlacementState {
  plan: Plan | null;
  restored?: Plan["restored"];
}

export interface PlacementGroup extends Pick<EmbeddedParts, "backups"> {
  readonly replica: Replica<Command, boolean, "plan", Plan | null>;
  readonly embedded: EmbeddedReplica<Command, boolean, "plan", Plan | null>;
}

/** The log is short, and leaves the node's disk to the shards. */
const LOG = { segmentBytes: 256 << 10, snapshotBytes: 256 << 10 };

export function placementMachine(): StateMachine<Command, boolean, "plan", Plan | null> {
  return jsonMachine({
    initial: { plan: null } as PlacementState,
    commands: {
      planShards(state, [revision, changes]: Command["planShards"]) {
        if (revision !== (state.plan?.revision ?? 0)) return false;
        state.plan = { ...state.plan, ...changes, revision: revision + 1 } as Plan;
        if (state.restored !== undefined) {
          state.plan = { ...state.plan, restored: state.restored };
          delete state.restored;
        }
        return true;
      },
    },
    queries: { plan: (state) => state.plan },
    // Moving shards away is the way out of a full disk.
    grows: () => false,
  }) as unknown as StateMachine<Command, boolean, "plan", Plan | null>;
}

export type CheckedPlacementGroup = CheckedReplica<Command, boolean, "plan", Plan | null>;

/** Throws a `TypeError` if an option is invalid. Starts nothing. */
export function checkPlacementGroup(
  shards: number,
  entries: Entries,
  own: OwnOptions,
  options: Omit<ReplicaOptions<never>, "machine">,
): CheckedPlacementGroup {
  // A node without shards must not take this cluster for its own.
  const { token = "synod" } = options;
  const machine = placementMachine();
  const checkState = (): void => {
    const plan = planIn(machine);
    checkShards(plan, shards);
    if (plan !== null) checkVersions(plan.catalog.entries, entries);
  };
  return checkReplica(
    { ...LOG, ...own, shards, checkState, wording: placementWording(shards) },
    { ...options, machine, token: tokenWithShards(token) },
  );
}

/** The plan after the commands that this node has executed. */
export function planIn(machine: StateMachine<Command, boolean, "plan", Plan | null>): Plan | null {
  const plan = machine.query("plan");
  assert(!(plan instanceof Promise), "the plan is in memory");
  return plan;
}

/** Throws if a node with this option `shards` does not fit the plan. */
export function checkShards(plan: Plan | null, shards: number): void {
  if (plan === null || plan.wanted.length === shards) return;
  throw new MachineMismatch(
    `the cluster has ${plan.wanted.length} shards, but the option shards is ${shards}: ${CORRECT_SHARDS}`,
  );
}

/** `ofHub` connects it with the shards. */
export function startPlacementGroup(checked: CheckedPlacementGroup, ofHub: OwnOptions): PlacementGroup {
  const started = startReplica({ ...checked, own: { ...checked.own, ...ofHub } });
  return { replica: started.replica, backups: started.backups, embedded: embed(started.replica, started) };
}

/** Changes the plan if it still has that `revision`, which is 0 before the first. Resolves with whether it had. */
export function revisePlan(
  { embedded }: PlacementGroup,
  revision: number,
  changes: Partial<Plan>,
): Promise<boolean> {
  return embedded.propose({ planShards: [revision, changes] });
}

/** Call this when no shard has anything of the type left (O13). */
export async function forgetInPlan(group: PlacementGroup, type: string): Promise<void> {
  for (;;) {
    const plan = await group.embedded.read("plan");
    const entry = plan?.catalog.entries.get(type);
    if (plan === null || entry === undefined) return;
    if (!isRetired(entry)) throw typeInUse(type);
    const { generation, sum, entries } = plan.catalog;
    const catalog = { generation: generation + 1, sum, entries: withoutType(entries, type) };
    await revisePlan(group, plan.revision, { catalog });
  }
}
