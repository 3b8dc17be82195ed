// Where a call comes from, and what decides whether it is let in.
import type { CancelSignal } from "../../../base/cancel.js";
import type { GrpcError } from "../../../transport/grpc/codes.js";
import type { Client } from "../../../transport/grpc/server-call.js";
import type { Need } from "../../kv/requests/authorize.js";
import type { Caller } from "../../kv/state/accounts.js";
import type { MethodPath, Rule } from "./rules.js";
import type { Call, StreamCall } from "./service.js";

/** What a transport knows about a call besides its request. */
export interface Origin {
  /** When the client or the server cancels the call, on the member's clock. */
  readonly dueAt: number;
  readonly client: Client;
  metadata(key: string): string | undefined;
  /** Like `metadata`, for credentials: the value is not decoded. */
  field(key: string): string | undefined;
  /** Registers `cancel`, which is called when the client cancels the call (`isGone`) or its time is over. */
  onCancel(cancel: (isGone: boolean) => void): void;
  /** See `UnaryCall`. */
  liftTimeLimit(): void;
}

/** The credentials of an open stream. */
export interface Login extends Pick<StreamCall, "useToken"> {
  /** Whom they name now. */
  caller(): Caller | undefined;
}

/** Applies the rules of methods. */
export interface Doorkeeper {
  /** The caller, if it meets the rule and that is known without waiting; otherwise null. */
  admitAtOnce(rule: Rule, origin: Origin): Caller | undefined | null;
  /** The caller, who may not meet the rule. */
  identify(rule: Rule, origin: Origin, signal: CancelSignal): Promise<Caller | undefined>;
  /** For a stream whose caller has just been identified. */
  follow(rule: Rule, origin: Origin, caller: Caller | undefined): Login;
  denial(needs: readonly Need[], caller: Caller | undefined): GrpcError | null;
  /** For the audit log. */
  ended(
    path: MethodPath,
    call: Pick<Call, "request" | "caller" | "address">,
    failure: GrpcError | null,
  ): void;
}
