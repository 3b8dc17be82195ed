// Whom a client command logs in as: `--user` and `--password`, or `--auth-jwt-token`.
import { Login } from "../../../client/calls/login.js";

export interface UserFlags {
  /** `name` or `name:password`. */
  readonly user?: string | undefined;
  readonly password?: string | undefined;
  readonly authJwtToken?: string;
  /** The name of the cluster, if a command uses a second one. */
  readonly clusterName?: string;
  /** How the flags for that one begin. */
  readonly flagStart?: string;
}

/** `name:password` in its parts. The password is null if there is no colon. */
export function splitUser(text: string): { readonly name: string; readonly password: string | null } {
  const colon = text.indexOf(":");
  if (colon < 0) return { name: text, password: null };
  return { name: text.slice(0, colon), password: text.slice(colon + 1) };
}

const logins = new Map<string | undefined, Promise<Login | undefined>>();

/** The same for all connections to a cluster, so that a command asks for the password and logs in only once. */
export function loginOf(flags: UserFlags): Promise<Login | undefined> {
  const login = logins.get(flags.clusterName) ?? newLogin(flags);
  logins.set(flags.clusterName, login);
  return login;
}

async function newLogin({
  user,
  password,
  authJwtToken,
  clusterName,
}: UserFlags): Promise<Login | undefined> {
  if (authJwtToken) return new Login(authJwtToken);
  if (!user) return undefined;
  const given = password ? { name: user, password } : splitUser(user);
  const prompt = clusterName === undefined ? "Password: " : `Password for ${clusterName}: `;
  const secret = given.password ?? (await (await import("./password-input.js")).askPassword(prompt));
  // As in etcdctl, the client's certificate then says who it is.
  if (given.name === "" || secret === "") return undefined;
  return new Login({ username: given.name, password: secret });
}
