// A client of the cluster, with one operation at a time. It records each request and its answer; if the replica dies
// before it answers, the outcome is unknown.

import type { ReplicaId } from "../../../src/paxos/terms/ballot.js";
import type { KvAnswer, KvResult } from "../../../src/server/kv/state/commands.js";
import { describeRequest, describeResponse } from "../history/describe.js";
import type { Request } from "../history/operation.js";
import type { Recorded } from "../observer/execution-order.js";
import { payloadKey } from "../observer/ghost.js";
import type { Host, KvReplica } from "./host.js";
import { commandOf, outcomeOf, queryOf } from "./kv-calls.js";
import type { World } from "./world.js";

/** Errors which mean that the command was not proposed and never will be. */
const REFUSALS: ReadonlySet<string> = new Set(["OVERLOADED", "CLOSED", "UNAVAILABLE", "NO_SPACE"]);

export interface ClientOptions {
  readonly world: World;
  readonly id: number;
  readonly history: Recorded[];
}

/** The operation in progress, and the replica that was asked. */
interface Current {
  readonly recorded: Recorded;
  readonly host: Host;
  readonly replica: KvReplica;
}

export class Client {
  readonly #options: ClientOptions;
  #current: Current | null;

  constructor(options: ClientOptions) {
    this.#options = options;
    this.#current = null;
  }

  /** True if no answer is awaited. Operations whose replica has died no longer count. */
  get isIdle(): boolean {
    this.#forgetLost();
    return this.#current === null;
  }

  #forgetLost(): void {
    this.waitOnlyFor([...this.#options.world.hosts.values()].map(({ replica }) => replica));
  }

  /** Stops waiting for an operation at any other replica; its outcome stays unknown. */
  waitOnlyFor(replicas: readonly (KvReplica | null)[]): void {
    if (this.#current === null || replicas.includes(this.#current.replica)) return;
    this.#end(this.#current);
  }

  /**
   * Sends the request to the replica on `host` and records the outcome. Does nothing while another operation is open,
   * and returns null. Keys that are put belong to `lease`, unless that is 0.
   */
  ask(host: Host, request: Request, lease = 0n): Recorded | null {
    this.#forgetLost();
    const { replica } = host;
    if (this.#current !== null || replica === null) return null;
    const { world, history, id } = this.#options;
    const command = commandOf(request, lease);
    const recorded: Recorded = {
      process: id,
      call: world.queue.now,
      return: Number.POSITIVE_INFINITY,
      request,
      outcome: { kind: "unknown" },
      payload: command === null ? "" : payloadKey(world.executions.encode(command)),
    };
    history.push(recorded);
    const current = { recorded, host, replica };
    this.#current = current;
    host.ask(1);
    if (world.options.trace !== undefined)
      world.tell(host.id, `client ${id} asks ${describeRequest(request)}`);
    const answered: Promise<KvResult | KvAnswer> =
      request.kind === "get"
        ? replica.read(queryOf(request), { local: request.local === true })
        : replica.propose(command!);
    answered.then(
      (told) => {
        const outcome = outcomeOf(told);
        if (outcome === null) world.reach("client told that the machine refuses");
        recorded.outcome = outcome ?? { kind: "failed" };
        recorded.return = world.queue.now;
        this.#tell(host.id, recorded);
        this.#ended(current);
      },
      (error: Error & { code?: string }) => {
        world.reach(`client told ${error.code ?? error.message}`);
        if (request.kind === "get" || REFUSALS.has(error.code ?? "")) {
          recorded.outcome = { kind: "failed" };
          recorded.return = world.queue.now;
        }
        this.#tell(host.id, recorded, error.code ?? error.message);
        this.#ended(current);
      },
    );
    return recorded;
  }

  #ended(current: Current): void {
    if (this.#current === current) this.#end(current);
  }

  #end({ host, replica }: Current): void {
    this.#current = null;
    // If the process has died, nobody waits for it any more, and its successor was never asked.
    if (host.replica === replica) host.ask(-1);
  }

  #tell(replica: ReplicaId, recorded: Recorded, code = ""): void {
    const { world, id } = this.#options;
    if (world.options.trace === undefined) return;
    const { outcome } = recorded;
    const what =
      outcome.kind === "ok" ? `revision ${outcome.revision}, ${describeResponse(outcome.response)}` : code;
    world.tell(replica, `client ${id} is told ${what}`);
  }
}
