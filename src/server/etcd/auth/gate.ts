// Finds out who makes a call, from its token or else its certificate, and whether the method's rule lets them in.
import { bytesEqual } from "../../../base/bytes.js";
import type { CancelSignal } from "../../../base/cancel.js";
import type { GrpcError } from "../../../transport/grpc/codes.js";
import { type Access, ANY_USER, type Need } from "../../kv/requests/authorize.js";
import type { Caller } from "../../kv/state/accounts.js";
import type { Doorkeeper, Login, Origin } from "../calls/doorkeeper.js";
import { notCaughtUp, refused } from "../calls/errors.js";
import type { KvReplica } from "../calls/kv-replica.js";
import { EACH_WATCH, type MethodPath, OPEN, type Rule, WHOLE_STATE } from "../calls/rules.js";
import type { Call } from "../calls/service.js";
import { type AuditEntry, auditEntryOf } from "./audit.js";
import type { FirstCatchUp } from "./first-catch-up.js";
import type { Tokens } from "./tokens.js";

/** Has an invalid token. No user has this name. */
const STRANGER: Caller = { by: "token", name: "", revision: 0 };
const BEARER = "Bearer ";

export interface GateOptions {
  readonly replica: Pick<KvReplica, "status">;
  readonly catchUp: FirstCatchUp;
  readonly access: Access;
  readonly tokens: Tokens;
  /** Whether the common name of a client's certificate names a user. */
  readonly hasCertificateUsers: boolean;
  readonly audit: ((entry: AuditEntry) => void) | undefined;
}

export class Gate implements Doorkeeper {
  readonly #options: GateOptions;
  readonly #ofClient = new WeakMap<Origin["client"], Caller>();

  constructor(options: GateOptions) {
    this.#options = options;
  }

  admitAtOnce(rule: Rule, origin: Origin): Caller | undefined | null {
    if (rule === OPEN) return undefined;
    if (rule.catchesUp || this.#isTooEarly(rule)) return null;
    const { access, tokens } = this.#options;
    const token = tokenOf(origin);
    if (!access.accounts.isEnabled) {
      if (token === undefined) return this.#certified(origin);
      return this.#isFromLater(token) ? null : undefined;
    }
    const caller = token === undefined ? this.#certified(origin) : tokens.known(token);
    return caller !== null && access.judge(caller, rule.needs) === null ? caller : null;
  }

  /** Before a denial, a member with a leader catches up: the user or the right may be new. */
  async identify(rule: Rule, origin: Origin, signal: CancelSignal): Promise<Caller | undefined> {
    const { access, replica, catchUp } = this.#options;
    if (!rule.catchesUp) {
      const caller = await this.#callerOf(origin);
      const isFine =
        access.accounts.isEnabled && caller !== STRANGER && this.denial(rule.needs, caller) === null;
      const { leader, isServing } = replica.status();
      const isStuck = leader === 0 || !isServing;
      // Its watches will wait anyway, and an old state may not know the token.
      const mustWait = rule === EACH_WATCH ? !isFine && catchUp.holdsWatches : this.#isTooEarly(rule);
      if (!mustWait && (isFine || isStuck)) return caller;
      if (isStuck && rule === WHOLE_STATE) throw notCaughtUp();
    }
    await catchUp.run(signal);
    return this.#callerOf(origin);
  }

  follow(rule: Rule, origin: Origin, caller: Caller = STRANGER): Login {
    const { access, tokens } = this.#options;
    const token = tokenOf(origin);
    if (rule === OPEN) return { caller: () => undefined, useToken: () => true };
    if (token === undefined) return { caller: () => this.#certified(origin), useToken: () => true };
    const { secret } = access.accounts.settings;
    const isValid = (): boolean =>
      bytesEqual(secret, access.accounts.settings.secret) && access.judge(caller, ANY_USER) === null;
    const ended = { ...caller, revision: 0 };
    const use = tokens.follow(token);
    return {
      caller: () => (access.accounts.isEnabled ? (isValid() ? caller : ended) : undefined),
      useToken: () => !access.accounts.isEnabled || use(),
    };
  }

  denial(needs: readonly Need[], caller: Caller | undefined): GrpcError | null {
    const denial = this.#options.access.judge(caller, needs);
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
    const token = tokenOf(origin);
    if (token === undefined) return this.#certified(origin);
    return access.accounts.isEnabled ? ((await tokens.check(token)) ?? STRANGER) : undefined;
  }

  /** Whether the token suggests that authentication is on, although this member has not heard of that yet. */
  #isFromLater(token: string | undefined): boolean {
    const { access, tokens } = this.#options;
    return token !== undefined && tokens.format.revisionOf(token) >= access.accounts.settings.revision;
  }

  #isTooEarly({ isEarly }: Rule): boolean {
    return !isEarly && this.#options.catchUp.isNeeded;
  }

  /** Also while authentication is off, because it may be on when the request is executed. */
  #certified({ client }: Origin): Caller | undefined {
    const { hasCertificateUsers, access } = this.#options;
    if (!hasCertificateUsers || client.commonName === "" || !access.accounts.areUsed) return undefined;
    const caller = this.#ofClient.get(client) ?? { by: "certificate", name: client.commonName, revision: 0 };
    this.#ofClient.set(client, caller);
    return caller;
  }
}

function tokenOf(origin: Origin): string | undefined {
  const text = origin.field("token") ?? origin.field("authorization");
  return text?.startsWith(BEARER) ? text.slice(BEARER.length) : text;
}
