// A call that may stay open for long, and that the server may end. Its caller, its rights and the limits that it counts
// against are kept up to date.
import type { GrpcError } from "../../../transport/grpc/codes.js";
import { type Need, NOTHING } from "../../kv/requests/authorize.js";
import type { Caller } from "../../kv/state/accounts.js";
import { CallSignal } from "./call-signal.js";
import type { Doorkeeper, Login, Origin } from "./doorkeeper.js";
import { tooManyRequests } from "./errors.js";
import type { MethodPath } from "./rules.js";
import type { StreamCall } from "./service.js";
import type { UserCounts } from "./user-counts.js";

export interface StreamGuards {
  readonly gate: Doorkeeper;
  /** Limits the calls of each user. */
  readonly ofUsers: UserCounts;
}

export class OpenStream implements StreamCall {
  readonly path: MethodPath;
  readonly request: Uint8Array;
  readonly origin: Origin;
  readonly signal = new CallSignal();
  readonly #guards: StreamGuards;
  /** Null until it is admitted. */
  #login: Login | null = null;
  #needs = NOTHING;
  admitted: Promise<void> = Promise.resolve();
  onRightsChanged: StreamCall["onRightsChanged"] = null;
  caller: Caller | undefined = undefined;
  /** It counts against the limit of its caller. */
  isCounted = false;
  isCanceled = false;
  /** Why the server has ended it. */
  failure: GrpcError | null = null;

  constructor(path: MethodPath, request: Uint8Array, origin: Origin, guards: StreamGuards) {
    this.path = path;
    this.request = request;
    this.origin = origin;
    this.#guards = guards;
  }

  get address(): string {
    return this.origin.client.address;
  }

  metadata(key: string): string | undefined {
    return this.origin.metadata(key);
  }

  /** Throws if the caller does not meet the needs, or has too many calls. */
  admit(login: Login, needs: readonly Need[]): void {
    this.#login = login;
    this.caller = login.caller();
    this.require(needs);
    if (!this.#guards.ofUsers.take(this.caller)) throw tooManyRequests();
    this.isCounted = true;
  }

  require(needs: readonly Need[]): void {
    if (this.failure !== null) throw this.failure;
    const denial = this.#guards.gate.denial(needs, this.caller);
    if (denial !== null) throw denial;
    this.#needs = needs;
  }

  useToken(): boolean {
    return this.#login!.useToken();
  }

  /** Is called within the command that has changed the rights. */
  judgeAgain(): void {
    if (!this.isCounted) return;
    const before = this.caller;
    this.caller = this.#login!.caller();
    this.#guards.ofUsers.move(before, this.caller, 1);
    this.onRightsChanged?.(before);
    this.failure ??= this.#guards.gate.denial(this.#needs, this.caller);
    // Not within the command, because ending a call calls the replica.
    if (this.failure !== null) queueMicrotask(() => this.signal.abort());
  }

  end(failure: GrpcError): void {
    this.failure ??= failure;
    this.signal.abort();
  }
}
