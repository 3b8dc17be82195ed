// The status of the members of `synod dev`, for the page that shows the cluster. They are asked only while it is open.

import type { LiveMember } from "../../../playground/model/live.js";
import { MaintenanceDefinition } from "../../../transport/proto/gen/rpc.js";
import { CommandFailed } from "../../failures.js";
import { Connection } from "../client/connection.js";
import type { DevMember } from "./dev-plan.js";

const TIMEOUT_MS = 1000;

export class LiveMembers {
  readonly #members: readonly { readonly member: DevMember; readonly connection: Connection }[];

  constructor(members: readonly DevMember[]) {
    this.#members = members.map((member) => ({
      member,
      connection: new Connection({
        endpoints: [member.clientUrl],
        commandTimeoutMs: TIMEOUT_MS,
        dialTimeoutMs: TIMEOUT_MS,
        tls: {},
        usesTls: false,
      }),
    }));
  }

  ask(): Promise<LiveMember[]> {
    return Promise.all(
      this.#members.map(async ({ member: { name, clientUrl }, connection }) => {
        return { name, clientUrl, status: await statusOf(connection) };
      }),
    );
  }
}

async function statusOf(connection: Connection): Promise<LiveMember["status"]> {
  const start = performance.now();
  try {
    const status = await connection.read(MaintenanceDefinition, MaintenanceDefinition.methods.status, {});
    return {
      isLeader: status.leader !== 0n && status.leader === status.header?.memberId,
      round: Number(status.raftTerm),
      chosenUpTo: Number(status.raftIndex),
      appliedUpTo: Number(status.raftAppliedIndex),
      storeBytes: Number(status.dbSize),
      latencyMs: performance.now() - start,
      problems: [...status.errors, ...status.alarms],
    };
  } catch (error) {
    if (error instanceof CommandFailed) return null;
    throw error;
  }
}
