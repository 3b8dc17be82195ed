// The Auth service. Changes are proposed with hashes in place of passwords. Reads are answered from the local state,
// which has caught up because of their rules.

import type { RandomHex } from "../../../base/random.js";
import { GrpcCode, GrpcError } from "../../../transport/grpc/codes.js";
import {
  AuthDefinition,
  type AuthenticateRequest,
  type AuthenticateResponse,
  type AuthUserChangePasswordRequest,
} from "../../../transport/proto/gen/auth.js";
import { Permission_Type } from "../../../transport/proto/gen/permission.js";
import type { ResponseHeader } from "../../../transport/proto/gen/rpc.js";
import { accountCommand } from "../../kv/requests/account-orders.js";
import type { Access } from "../../kv/requests/authorize.js";
import { BCRYPT_HASH, ROOT } from "../../kv/state/accounts.js";
import { Logins } from "../auth/logins.js";
import { costOf, MAX_PASSWORD_BYTES, type PasswordHasher } from "../auth/passwords.js";
import type { Tokens } from "../auth/tokens.js";
import { authFailed, authNotEnabled, permissionNotGiven, refused } from "../calls/errors.js";
import type { KvReplica } from "../calls/kv-replica.js";
import type { MethodPath } from "../calls/rules.js";
import { type MessageCodec, type Method, type UnaryCall, unary } from "../calls/service.js";
import type { StoreCalls } from "./store-calls.js";

const SECRET_BYTES = 32;
/** Tokens contain the name, and must fit into the headers of a request. */
const MAX_NAME_BYTES = 8192;
/** What etcd shows for the role `root`. */
const EVERYTHING = {
  permType: Permission_Type.READWRITE,
  key: new Uint8Array(0),
  rangeEnd: Uint8Array.of(0),
};

type NameIn<Path> = Path extends `/etcdserverpb.Auth/${infer Name}` ? Name : never;

interface Definition<Request, Response> {
  readonly name: NameIn<MethodPath>;
  readonly requestType: MessageCodec<Request>;
  readonly responseType: MessageCodec<Response>;
}

function method<Request, Response>(
  { name, requestType, responseType }: Definition<Request, Response>,
  handle: (request: Request, call: UnaryCall) => Promise<NoInfer<Response>>,
): Method {
  return unary(`/etcdserverpb.Auth/${name}`, requestType, responseType, handle);
}

export interface AuthServiceOptions {
  readonly replica: Pick<KvReplica, "roster">;
  readonly store: StoreCalls;
  readonly access: Access;
  readonly tokens: Tokens;
  readonly passwords: PasswordHasher;
  readonly randomHex: RandomHex;
}

export class AuthService {
  readonly #options: AuthServiceOptions;
  readonly #logins: Logins;

  constructor(options: AuthServiceOptions) {
    this.#options = options;
    const { passwords, store, access, randomHex } = options;
    const highestCost = (): number =>
      [...access.accounts.users.values()].reduce((most, { hash }) => Math.max(most, costOf(hash)), 0);
    this.#logins = new Logins({ passwords, clock: store.clock, key: randomHex(SECRET_BYTES), highestCost });
  }

  stop(): void {
    this.#logins.stop();
  }

  methods(): Method[] {
    return [...this.#questions(), ...this.#changes()];
  }

  #questions(): Method[] {
    const { methods } = AuthDefinition;
    const { access } = this.#options;
    return [
      method(methods.authenticate, (request, call) => this.#logIn(request, call)),
      method(methods.authStatus, async (_, call) => {
        const header = await this.#header(call, false);
        return {
          header,
          enabled: access.accounts.isEnabled,
          authRevision: access.accounts.settings.revision,
        };
      }),
      method(methods.userList, async (_, call) => {
        return { users: [...access.accounts.users.keys()].sort(), header: await this.#header(call) };
      }),
      method(methods.roleList, async (_, call) => {
        return { roles: [...access.accounts.roles.keys()].sort(), header: await this.#header(call) };
      }),
      method(methods.userGet, async ({ name }, call) => {
        const user = access.accounts.users.get(name);
        if (user === undefined) throw refused("userNotFound");
        return { roles: [...user.roles], header: await this.#header(call) };
      }),
      method(methods.roleGet, async ({ role: name }, call) => {
        const role = access.accounts.roles.get(name);
        if (role === undefined) throw refused("roleNotFound");
        return {
          perm: name === ROOT ? [EVERYTHING] : [...role.permissions],
          header: await this.#header(call),
        };
      }),
    ];
  }

  #changes(): Method[] {
    const { methods } = AuthDefinition;
    return [
      method(methods.authEnable, (_, call) =>
        this.#change(
          { action: "enable", secret: Buffer.from(this.#options.randomHex(SECRET_BYTES), "hex") },
          call,
        ),
      ),
      method(methods.authDisable, (_, call) => this.#change({ action: "disable" }, call)),
      method(methods.userAdd, async (request, call) => {
        if (Buffer.byteLength(JSON.stringify(request.name).slice(1, -1)) > MAX_NAME_BYTES)
          throw new GrpcError(
            GrpcCode.invalidArgument,
            `synod: user name is too long; use at most ${MAX_NAME_BYTES} bytes`,
          );
        const noPassword = request.options?.noPassword === true;
        const hash = noPassword ? "" : await this.#hashOf(request, call);
        return this.#change({ action: "userAdd", user: request.name, hash, noPassword }, call);
      }),
      method(methods.userChangePassword, async (request, call) => {
        // As in etcd, an empty password locks the user out.
        const hash =
          request.password === "" && request.hashedPassword === "" ? "" : await this.#hashOf(request, call);
        return this.#change({ action: "userChangePassword", user: request.name, hash }, call);
      }),
      method(methods.userDelete, ({ name }, call) =>
        this.#change({ action: "userDelete", user: name }, call),
      ),
      method(methods.userGrantRole, ({ user, role }, call) =>
        this.#change({ action: "userGrantRole", user, role }, call),
      ),
      method(methods.userRevokeRole, ({ name, role }, call) =>
        this.#change({ action: "userRevokeRole", user: name, role }, call),
      ),
      method(methods.roleAdd, ({ name }, call) => this.#change({ action: "roleAdd", role: name }, call)),
      method(methods.roleDelete, ({ role }, call) => this.#change({ action: "roleDelete", role }, call)),
      method(methods.roleGrantPermission, ({ name, perm }, call) => {
        if (perm === undefined) throw permissionNotGiven();
        return this.#change({ action: "roleGrantPermission", role: name, permission: perm }, call);
      }),
      method(methods.roleRevokePermission, ({ role, key, rangeEnd }, call) => {
        const permission = { permType: Permission_Type.READ, key, rangeEnd };
        return this.#change({ action: "roleRevokePermission", role, permission }, call);
      }),
    ];
  }

  async #header(call: UnaryCall, local = true): Promise<ResponseHeader> {
    const { store } = this.#options;
    return store.header((await store.read({ kind: "revision" }, call, local)).revision);
  }

  async #change(
    order: Parameters<typeof accountCommand>[0],
    call: UnaryCall,
  ): Promise<{ header: ResponseHeader }> {
    const { store } = this.#options;
    return { header: await store.changeAccounts(accountCommand(order, call.caller), call) };
  }

  async #hashOf(
    { password, hashedPassword }: AuthUserChangePasswordRequest,
    call: UnaryCall,
  ): Promise<string> {
    if (password === "" && hashedPassword !== "") {
      const hash = Buffer.from(hashedPassword, "base64").toString("latin1");
      if (BCRYPT_HASH.test(hash)) return hash;
      throw new GrpcError(GrpcCode.invalidArgument, "synod: hashedPassword must be a bcrypt hash, in base64");
    }
    if (Buffer.byteLength(password) > MAX_PASSWORD_BYTES) {
      throw new GrpcError(GrpcCode.unknown, `bcrypt: password length exceeds ${MAX_PASSWORD_BYTES} bytes`);
    }
    return this.#logins.hash(password, call);
  }

  async #logIn({ name, password }: AuthenticateRequest, call: UnaryCall): Promise<AuthenticateResponse> {
    const { access, tokens } = this.#options;
    const header = await this.#header(call, false);
    if (!access.accounts.isEnabled) throw authNotEnabled();
    // Taken together, so that the token is invalid if the password changes while it is being checked.
    const user = access.accounts.users.get(name);
    const { revision } = access.accounts.settings;
    if (!(await this.#logins.check({ name, password, hash: user?.hash ?? "" }, call))) throw authFailed();
    return { header, token: await tokens.issue(user!, revision) };
  }
}
