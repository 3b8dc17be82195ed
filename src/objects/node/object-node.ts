// A node: the objects, and those methods of its replica that operate the cluster.

/// <reference lib="esnext.disposable" preserve="true" />

import { Agent, withAdminPort } from "../../library/for-products/admin.js";
import { MemberRemoved } from "../../library/for-products/errors.js";
import type { CheckedReplica } from "../../library/for-products/replicas.js";
import {
  type EmbeddedParts,
  type EmbeddedReplica,
  embed,
  type ReplicaEvents,
  waitUntil,
} from "../../library/for-products/replicas.js";
import { scrape } from "../../library/for-products/threads.js";
import { backlogOf } from "../machine/inspection.js";
import type { ObjectTypes } from "../machine/json-object.js";
import type { Types as CheckedTypes } from "../machine/object-type.js";
import type { Objects } from "../machine/objects.js";
import type { Backend } from "./backend.js";
import type { ObjectReplica } from "./calls/group-log.js";
import { CatalogKeeper, missingCommands } from "./catalog-keeper.js";
import type { ForgetInPlan } from "./delete-type.js";
import { behindAlarms } from "./deploys/fitting-leader.js";
import { mismatchIn } from "./deploys/program-check.js";
import { ProgramReadiness } from "./deploys/program-readiness.js";
import { Group } from "./group.js";
import { collectionOf, type ObjectCollection } from "./handles.js";
import { heldWorkAlarms } from "./held-work-alarms.js";
import { takeDuties } from "./leader/duties.js";
import { lostTypeAlarms } from "./lost-type-alarms.js";
import { checkSnapshotOptions, type NodeSnapshot, type SnapshotOptions } from "./node-snapshot.js";
import type { NodeStatus } from "./node-status.js";
import { OneShard } from "./one-shard.js";
import { type Operating, operating } from "./operating.js";
import { reclaimSpace } from "./reclaiming.js";

/** One process of a cluster of objects. It is started, observed, changed and closed like a replica. */
export interface ObjectNode<Types extends ObjectTypes>
  extends Operating,
    Omit<
      EmbeddedReplica<never, never, never, never>,
      "propose" | "proposeAll" | "read" | "watch" | "applied" | "snapshot" | "lead" | "on" | "once" | "off"
    > {
  readonly objects: {
    readonly [Name in keyof Types]: ObjectCollection<Types[Name]["commands"], Types[Name]["queries"]>;
  };
  /** The leader, current problems and the placement of the shards, if any. */
  status(): NodeStatus;
  /**
   * All objects as a snapshot file, consistent across all shards. Write its `pieces` to a file to have a backup for
   * the option `restore`. Rejects with `Unavailable` if a shard has no majority; `local` then saves what is left.
   */
  snapshot(options?: SnapshotOptions): Promise<NodeSnapshot>;
  /**
   * Moves this node's shards to the others, removes it from the cluster for good, and closes it. It serves until then,
   * however long that takes. With shards, `removeMember` does the same for any node, and has the same errors.
   */
  drain(): Promise<void>;
  /** Calls `listener` for each event: `leader` when the leader changes, `fault` for problems that need attention. */
  on<Name extends keyof ReplicaEvents>(name: Name, listener: (event: ReplicaEvents[Name]) => void): this;
  once<Name extends keyof ReplicaEvents>(name: Name, listener: (event: ReplicaEvents[Name]) => void): this;
  off<Name extends keyof ReplicaEvents>(name: Name, listener: (event: ReplicaEvents[Name]) => void): this;
}

/** How long a new program waits after its start to come into force. In a rolling upgrade, it waits in vain. */
const READY_WAIT_MS = 1000;

type Listen = <Name extends keyof ReplicaEvents>(
  name: Name,
  listener: (event: ReplicaEvents[Name]) => void,
) => unknown;

/** The methods that operate the cluster. */
export type Control = Omit<
  ObjectNode<ObjectTypes>,
  keyof Operating | "objects" | "drain" | "on" | "once" | "off" | symbol
> &
  Record<"on" | "once" | "off", Listen> & { readonly forgetInPlan?: ForgetInPlan };

/** Those that a node has from its replica. */
export function controlOf<C, R, Q, A>(replica: EmbeddedReplica<C, R, Q, A>): Control {
  return {
    started: replica.started,
    ready: replica.ready,
    crashed: replica.crashed,
    snapshot: replica.snapshot,
    status: replica.status,
    measurements: replica.measurements,
    transferLeadership: replica.transferLeadership,
    members: replica.members,
    addMember: replica.addMember,
    promoteMember: replica.promoteMember,
    removeMember: replica.removeMember,
    updateMember: replica.updateMember,
    changeQuorums: replica.changeQuorums,
    changeLeaderLease: replica.changeLeaderLease,
    changePriority: replica.changePriority,
    keepState: replica.keepState,
    resetTime: replica.resetTime,
    close: replica.close,
    on: replica.on,
    once: replica.once,
    off: replica.off,
  };
}

export function withObjects<Types extends ObjectTypes>(
  { forgetInPlan, ...control }: Control,
  types: CheckedTypes,
  backend: Backend,
): ObjectNode<Types> {
  const chained =
    (listen: Listen): ObjectNode<Types>["on"] =>
    (name, listener) => {
      listen(name, listener);
      return node;
    };
  let isDraining = false;
  const node: ObjectNode<Types> = {
    ...control,
    ...operating(backend, types, forgetInPlan),
    on: chained(control.on),
    once: chained(control.once),
    off: chained(control.off),
    objects: Object.fromEntries(
      Array.from(types, ([name, type]) => [name, collectionOf(type, backend)]),
    ) as ObjectNode<Types>["objects"],
    crashed: new Promise((resolve) => {
      void control.crashed.then((error) => {
        // A drain ends with the removal of this node, which is no failure.
        if (!(isDraining && error instanceof MemberRemoved)) resolve(error);
      });
    }),
    async snapshot(options = {}) {
      checkSnapshotOptions(options);
      return control.snapshot(options);
    },
    async drain() {
      await control.started();
      isDraining = true;
      try {
        await control.removeMember(control.status().id);
      } catch (error) {
        isDraining = false;
        throw error;
      }
      await control.close();
    },
    [Symbol.asyncDispose]: control.close,
  };
  return node;
}

/** A node with one shard. Call this once for a replica, in place of `embed`. A simulated one has no `backups`. */
export function nodeOf<Types extends ObjectTypes>(
  replica: ObjectReplica,
  objects: Objects,
  parts: EmbeddedParts & Partial<Pick<CheckedReplica<never, never, never, never>, "admin" | "metrics">>,
  backups?: Pick<Control, "snapshot" | "close">,
): ObjectNode<Types> {
  const group = new Group(replica, objects);
  const backend = new OneShard(group);
  void new CatalogKeeper(group).run();
  const control = controlOf(embed(replica, parts));
  takeDuties(group, backend);
  void reclaimSpace(group);
  const program = new ProgramReadiness(group);
  let settled: Promise<void> | undefined;
  const ready: Control["ready"] = async (options) => {
    await control.ready(options);
    settled ??= group.untilOwnInForce(READY_WAIT_MS).then(() => {
      const missing = missingCommands(objects.catalog.entries, objects.ownEntries);
      for (const text of [...missing, ...lostTypeAlarms(group)]) replica.report(text);
    });
    await settled;
    // Either the node stops, or a later catalog fits.
    await waitUntil(replica, () => mismatchIn(objects) === null, { signal: options?.signal });
    if (mismatchIn(objects) === null) await program.ready(options?.signal);
    const failure = replica.failure ?? mismatchIn(objects);
    if (failure !== null) throw failure;
    if (objects.fit === "behind") replica.checkOpen();
  };
  const status: Control["status"] = () => {
    const { alarms, ...rest } = control.status();
    const backlog = group.look(backlogOf);
    return {
      ...rest,
      alarms: [...alarms, ...lostTypeAlarms(group), ...behindAlarms(group), ...heldWorkAlarms(group)],
      ...(backlog && { backlog }),
    };
  };
  const close = (): Promise<void> => backend.calls.close(control.close).finally(() => backups?.close());
  const snapshot: Control["snapshot"] = () => (backups ?? control).snapshot();
  const agent = new Agent(replica, parts.backups, async () => ({
    alarms: status().alarms,
    writes: backend.writes,
  }));
  const served = withAdminPort(parts.admin ?? null, {
    control: { ...control, ready, status, snapshot, close },
    agent: agent.calls,
    logger: replica.options.logger,
    metrics: () => scrape(parts.metrics),
  });
  return withObjects(served, objects.types, backend);
}
