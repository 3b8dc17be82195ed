// A client of the simulated cluster, which is one user. It picks a member for each call, and logs in when it has to.
import { REFUSALS } from "../../../src/server/etcd/calls/errors.js";
import type { KvRefusal } from "../../../src/server/kv/state/commands.js";
import { GrpcCode, GrpcError } from "../../../src/transport/grpc/codes.js";
import { AuthDefinition } from "../../../src/transport/proto/gen/auth.js";
import { LeaderDefinition } from "../../../src/transport/proto/gen/leader.js";
import { LimitsDefinition } from "../../../src/transport/proto/gen/limits.js";
import { LockDefinition } from "../../../src/transport/proto/gen/lock.js";
import * as rpc from "../../../src/transport/proto/gen/rpc.js";
import { SessionDefinition } from "../../../src/transport/proto/gen/session.js";
import { InvariantBroken } from "../../sim/observer/ghost.js";
import type { Machine } from "../../world/machine.js";
import type { Site } from "../../world/site.js";
import { Call, type CallOptions } from "./call.js";

const SERVICES = {
  kv: rpc.KVDefinition,
  watch: rpc.WatchDefinition,
  lease: rpc.LeaseDefinition,
  lock: LockDefinition,
  cluster: rpc.ClusterDefinition,
  maintenance: rpc.MaintenanceDefinition,
  auth: AuthDefinition,
  session: SessionDefinition,
  leader: LeaderDefinition,
  limits: LimitsDefinition,
};
const PATHS = new Map<object, string>(
  Object.values(SERVICES).flatMap(({ fullName, methods }) =>
    Object.values(methods).map((method) => [method, `/${fullName}/${method.name}`] as const),
  ),
);

export const KV = SERVICES.kv.methods;
export const WATCH = SERVICES.watch.methods;
export const LEASE = SERVICES.lease.methods;
export const LOCK = SERVICES.lock.methods;
export const CLUSTER = SERVICES.cluster.methods;
export const MAINTENANCE = SERVICES.maintenance.methods;
export const AUTH = SERVICES.auth.methods;
export const SESSION = SERVICES.session.methods;
export const LEADER = SERVICES.leader.methods;
export const LIMITS = SERVICES.limits.methods;

const TIMEOUT_MS = 2000;
/** After these, a write may still take effect. */
const OPEN_ENDED: readonly number[] = [GrpcCode.unavailable, GrpcCode.canceled, GrpcCode.deadlineExceeded];

interface Rpc<Request, Response> {
  readonly name: string;
  readonly requestType: {
    fromPartial(fields: never): Request;
    encode(message: Request): { finish(): Uint8Array };
  };
  readonly responseType: { decode(bytes: Uint8Array): Response };
}

type Fields<T> = T extends Uint8Array | bigint ? T : { readonly [Field in keyof T]?: Fields<T[Field]> };
type Options = Partial<CallOptions> & { readonly at?: Machine };

export interface OpenCall<Request, Response> {
  readonly raw: Call;
  readonly at: Machine;
  send(request: Fields<Request>): void;
  /** Null after the last one. Rejects with `GrpcError`. */
  next(): Promise<Response | null>;
}

export class Client {
  readonly user: string;
  readonly #site: Site;
  /** Otherwise it has a password, which is its name. */
  readonly hasCertificate: boolean;
  #token: string | undefined;
  #login: Promise<void> | null = null;

  constructor(site: Site, user: string, hasCertificate = false) {
    this.#site = site;
    this.user = user;
    this.hasCertificate = hasCertificate;
  }

  open<Request, Response>(
    rpc: Rpc<Request, Response>,
    request: NoInfer<Fields<Request>>,
    options: Options = {},
  ): OpenCall<Request, Response> {
    const { log, dice, machines } = this.#site;
    const listening = machines.filter(({ process }) => process?.api);
    const at = options.at ?? dice.pick(listening.length > 0 ? listening : machines);
    const encode = (fields: Fields<Request>): Uint8Array =>
      rpc.requestType.encode(rpc.requestType.fromPartial(fields as never)).finish();
    const raw = new Call(log, at.process, PATHS.get(rpc)!, encode(request), {
      timeoutMs: TIMEOUT_MS,
      commonName: this.hasCertificate ? this.user : "",
      ...options,
      metadata: { ...options.metadata, ...(this.#token !== undefined && { token: this.#token }) },
    });
    const next = async (): Promise<Response | null> => {
      const bytes = await raw.next().catch((error: GrpcError) => this.#failed(rpc.name, at, error));
      try {
        return bytes && rpc.responseType.decode(bytes);
      } catch (error) {
        throw new InvariantBroken(
          `rightKeys: the answer of ${at.name} to ${rpc.name} cannot be decoded: ${error}`,
        );
      }
    };
    return { raw, at, next, send: (fields) => raw.send(encode(fields)) };
  }

  /** For methods with one response. Rejects with `GrpcError`. */
  async call<Request, Response>(
    rpc: Rpc<Request, Response>,
    request: NoInfer<Fields<Request>>,
    options?: Options,
  ): Promise<Response> {
    return (await this.open(rpc, request, options).next())!;
  }

  async #failed(name: string, at: Machine, error: GrpcError): Promise<never> {
    const { log } = this.#site;
    log.tell(`client ${this.user}`, `${name} at ${at.name}: ${error.message}`);
    if (error.code === GrpcCode.internal) log.violate(`staysUp: ${name} at ${at.name}: ${error.message}`);
    if (isRefusal(error, "userEmpty") || isRefusal(error, "invalidToken")) await this.logIn(at);
    throw error;
  }

  /** Resolves also if it fails. */
  async logIn(at?: Machine): Promise<void> {
    if (this.hasCertificate) return;
    this.#login ??= this.call(AUTH.authenticate, { name: this.user, password: this.user }, at && { at })
      .then(({ token }) => {
        if (this.#token !== undefined) this.#site.log.reach("a user logs in again");
        this.#token = token;
      }, ifRefused)
      .finally(() => {
        this.#login = null;
      });
    await this.#login;
  }
}

/** etcd's clients tell refusals apart by their texts. */
export function isRefusal(error: unknown, refusal: KvRefusal): boolean {
  return error instanceof GrpcError && error.message === REFUSALS[refusal].text;
}

/** Whether the error says that the request has had no effect, and never will. */
export function isFinal(error: unknown): boolean {
  return error instanceof GrpcError && !OPEN_ENDED.includes(error.code);
}

/** Under faults any call may fail. Other errors are violations, and are thrown again. */
export function ifRefused(error: unknown): undefined {
  if (error instanceof GrpcError) return undefined;
  throw error;
}
