// Finds out who makes a call, from its token or else its certificate, and whether the method's rule lets them in.
import type { CancelSignal } from "../../../base/cancel.js";
import type { GrpcError } from "../../../transport/grpc/codes.js";
import type { Access } from "../../kv/requests/authorize.js";
import type { Caller } from "../../kv/state/accounts.js";
import type { Doorkeeper, Origin } from "../calls/dispatch.js";
import { refused } from "../calls/errors.js";
import type { KvReplica } from "../calls/kv-replica.js";
import { type MethodPath, OPEN, type Rule, STATUS } from "../calls/rules.js";
import type { Call } from "../calls/service.js";
import { type AuditEntry, auditEntryOf } from "./audit.js";
import type { Tokens } from "./tokens.js";

/** Has an invalid token. No user has this name. */
const STRANGER: Caller = { by: "token", name: "", revision: 0 };
const BEARER = "Bearer ";

export interface GateOptions {
  readonly replica: Pick<KvReplica, "read" | "status" | "isLearner">;
  readonly access: Access;
  readonly tokens: Tokens;
  /** Whether the common name of a client's certificate names a user. */
  readonly hasCertificateUsers: boolean;
  readonly audit: ((entry: AuditEntry) => void) | undefined;
}

export class Gate implements Doorkeeper {
  readonly #options: GateOptions;
  readonly #ofClient = new WeakMap<Origin["client"], Caller>();
  #hasCaughtUp = false;

  constructor(options: GateOptions) {
    this.#options = options;
  }

  admitAtOnce(rule: Rule, origin: Origin): Caller | undefined | null {
    if (rule === OPEN) return undefined;
    if (rule.catchesUp) return null;
    const { access, tokens } = this.#options;
    const token = tokenOf(origin);
    if (!access.accounts.isEnabled) return this.#isFromLater(token) || this.#isNew(rule) ? null : undefined;
    const caller = token === undefined ? this.#certified(origin) : tokens.known(token);
    return caller !== null && access.judge(caller, rule.needs) === null ? caller : null;
  }

  /** Before a denial, a member with a leader catches up: the user or the right may be new. */
  async identify(rule: Rule, origin: Origin, signal: CancelSignal): Promise<Caller | undefined> {
    const { access, replica } = this.#options;
    if (!rule.catchesUp) {
      const caller = await this.#callerOf(origin);
      const isFine = access.accounts.isEnabled && caller !== STRANGER && this.denial(rule, caller) === null;
      const { leader, isServing } = replica.status();
      if (isFine || leader === 0 || !isServing) return caller;
    }
    await replica.read({ kind: "revision" }, { signal });
    this.#hasCaughtUp = true;
    return this.#callerOf(origin);
  }

  denial(rule: Rule, caller: Caller | undefined): GrpcError | null {
    const denial = this.#options.access.judge(caller, rule.needs);
    return denial && refused(denial);
  }

  ended(
    path: MethodPath,
    call: Pick<Call, "request" | "caller" | "address">,
    failure: GrpcError | null,
  ): void {
    const { audit } = this.#options;
    if (audit === undefined) return;
    const entry = auditEntryOf({
      path,
      request: call.request,
      caller: call.caller,
      address: call.address,
      failure,
    });
    if (entry !== null) audit(entry);
  }

  async #callerOf(origin: Origin): Promise<Caller | undefined> {
    const { access, tokens } = this.#options;
    if (!access.accounts.isEnabled) return undefined;
    const token = tokenOf(origin);
    return token === undefined ? this.#certified(origin) : ((await tokens.check(token)) ?? STRANGER);
  }

  /** Whether the token suggests that authentication is on, although this member has not heard of that yet. */
  #isFromLater(token: string | undefined): boolean {
    const { access, tokens } = this.#options;
    return token !== undefined && tokens.format.revisionOf(token) >= access.accounts.settings.revision;
  }

  /** A new member goes through old states, in which authentication may have been off. */
  #isNew(rule: Rule): boolean {
    return !this.#hasCaughtUp && rule !== STATUS && this.#options.replica.isLearner;
  }

  #certified({ client }: Origin): Caller | undefined {
    if (!this.#options.hasCertificateUsers || client.commonName === "") return undefined;
    const caller = this.#ofClient.get(client) ?? { by: "certificate", name: client.commonName, revision: 0 };
    this.#ofClient.set(client, caller);
    return caller;
  }
}

function tokenOf(origin: Origin): string | undefined {
  const text = origin.field("token") ?? origin.field("authorization");
  return text?.startsWith(BEARER) ? text.slice(BEARER.length) : text;
}
