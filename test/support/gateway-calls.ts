// Calls the JSON gateway of a real member of Synod or etcd, also to give its cluster users.
import assert from "node:assert/strict";

export interface TestUser {
  readonly name: string;
  readonly password: string;
}

export const ROOT: TestUser = { name: "root", password: "root's password" };

export function postToGateway(
  endpoint: string,
  method: string,
  request: object,
  token = "",
): Promise<Response> {
  const headers = token === "" ? {} : { authorization: token };
  return fetch(`http://${endpoint}/v3/${method}`, { method: "POST", headers, body: JSON.stringify(request) });
}

/** Calls a method, such as `kv/put`, with JSON. Rejects if it fails. */
export async function callGateway<More = unknown>(
  endpoint: string,
  method: string,
  request: object,
  token = "",
): Promise<{ header: { member_id: string; revision: string } } & More> {
  const response = await postToGateway(endpoint, method, request, token);
  const text = await response.text();
  assert.equal(response.status, 200, text);
  return JSON.parse(text);
}

/** Returns the token. */
export async function logIn(endpoint: string, user: TestUser): Promise<string> {
  return (await callGateway<{ token: string }>(endpoint, "auth/authenticate", user)).token;
}

/** Gives a user a new role, which may read and write the keys with `prefix`. That must end with a slash. */
export async function addRole(endpoint: string, user: string, role: string, prefix: string): Promise<void> {
  const perm = { permType: "READWRITE", key: btoa(prefix), range_end: btoa(prefix.replace(/\/$/, "0")) };
  await callGateway(endpoint, "auth/role/add", { name: role });
  await callGateway(endpoint, "auth/role/grant", { name: role, perm });
  await callGateway(endpoint, "auth/user/grant", { user, role });
}

/** Its role has the same name. */
export async function addUser(endpoint: string, user: TestUser, prefix: string): Promise<void> {
  await callGateway(endpoint, "auth/user/add", user);
  await addRole(endpoint, user.name, user.name, prefix);
}

/** Adds `ROOT`, and turns authentication on. */
export async function enableAuth(endpoint: string): Promise<void> {
  await addUser(endpoint, ROOT, "/");
  await callGateway(endpoint, "auth/enable", {});
}
