// Fetches the temporary keys of a role: for a web identity token, a container or an EC2 instance.
import { isIP } from "node:net";
import type { Values } from "./aws-files.js";
import { stsUrl } from "./endpoints.js";
import { type Request, required, send } from "./request.js";
import { type AwsSettings, isTrue, readNamedFile } from "./settings.js";
import { StoreError } from "./store-error.js";

export type Limits = Pick<Request, "idleMs" | "signal">;

/** With the names that all three services use. */
export interface RoleKeys {
  readonly AccessKeyId: string;
  readonly SecretAccessKey: string;
  readonly Token: string;
  readonly Expiration: string;
}

const ECS_HOST = "169.254.170.2";
/** The agents of ECS and of EKS Pod Identity. */
const AGENT_HOSTS = [ECS_HOST, "169.254.170.23", "[fd00:ec2::23]"];

export async function webIdentityKeys(
  settings: AwsSettings,
  tokenFile: string,
  limits: Limits,
): Promise<RoleKeys> {
  const { env, profile, ca } = settings;
  const role = env.AWS_ROLE_ARN || profile.role_arn;
  if (!role) throw new StoreError("a web identity token needs a role; set AWS_ROLE_ARN");
  const form = new URLSearchParams({
    Action: "AssumeRoleWithWebIdentity",
    Version: "2011-06-15",
    RoleArn: role,
    RoleSessionName: env.AWS_ROLE_SESSION_NAME || profile.role_session_name || "synod",
    // Read each time, because Kubernetes replaces it.
    WebIdentityToken: (await readNamedFile("AWS_WEB_IDENTITY_TOKEN_FILE", tokenFile)).trim(),
  });
  const answer = await send({
    ...limits,
    method: "POST",
    url: stsUrl(settings),
    headers: { "content-type": "application/x-www-form-urlencoded" },
    body: form.toString(),
    ca,
  });
  const xml = answer.text();
  return {
    AccessKeyId: required(xml, "AccessKeyId"),
    SecretAccessKey: required(xml, "SecretAccessKey"),
    Token: required(xml, "SessionToken"),
    Expiration: required(xml, "Expiration"),
  };
}

/** Null if the variables name no agent. */
export function containerUrl(env: Values): URL | null {
  const { AWS_CONTAINER_CREDENTIALS_RELATIVE_URI: path, AWS_CONTAINER_CREDENTIALS_FULL_URI: full } = env;
  if (path) {
    if (path.startsWith("/")) return new URL(`http://${ECS_HOST}${path}`);
    throw new StoreError("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI must begin with a slash");
  }
  if (!full) return null;
  const url = URL.canParse(full) ? new URL(full) : null;
  if (url?.protocol === "https:" || (url?.protocol === "http:" && isLocal(url.hostname))) return url;
  throw new StoreError(
    "AWS_CONTAINER_CREDENTIALS_FULL_URI must use https, or lead to this machine or to the agent of ECS or EKS, because the answer has keys",
  );
}

function isLocal(host: string): boolean {
  return (
    ["localhost", "[::1]", ...AGENT_HOSTS].includes(host) || (isIP(host) === 4 && host.startsWith("127."))
  );
}

export async function containerKeys({ env, ca }: AwsSettings, url: URL, limits: Limits): Promise<RoleKeys> {
  const file = env.AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE;
  // Read each time, because Kubernetes replaces it.
  const given = file
    ? await readNamedFile("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", file)
    : env.AWS_CONTAINER_AUTHORIZATION_TOKEN;
  const headers = given ? { authorization: headerValue(given, "the container's authorization token") } : {};
  const wayOut = "check the container's role and its AWS_CONTAINER_* variables";
  const answer = await send({ ...limits, method: "GET", url, headers, body: "", ca, wayOut });
  return keysIn(answer.text(), url, wayOut);
}

/** Null unless a setting asks for the instance's role. */
export function instanceUrl({ env, profile }: AwsSettings): URL | null {
  if (isTrue(env.AWS_EC2_METADATA_DISABLED)) return null;
  const own = env.AWS_EC2_METADATA_SERVICE_ENDPOINT || profile.ec2_metadata_service_endpoint;
  if (own) {
    if (/^https?:\/\/[^@?#]+$/.test(own) && URL.canParse(own)) return new URL(own.replace(/\/?$/, "/"));
    throw new StoreError("AWS_EC2_METADATA_SERVICE_ENDPOINT is not valid; use a URL without a password");
  }
  if (env.AWS_EC2_METADATA_DISABLED?.toLowerCase() !== "false") return null;
  const mode = env.AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE || profile.ec2_metadata_service_endpoint_mode;
  return new URL(mode?.toLowerCase() === "ipv6" ? "http://[fd00:ec2::254]" : "http://169.254.169.254");
}

/** With IMDSv2, which begins with a token for the other requests. */
export async function instanceKeys({ ca }: AwsSettings, base: URL, limits: Limits): Promise<RoleKeys> {
  const wayOut = "check that the instance has a role and, in a container, a metadata hop limit of 2";
  const ask = async (method: string, path: string, headers: Record<string, string>): Promise<string> =>
    (await send({ ...limits, method, url: new URL(path, base), headers, body: "", ca, wayOut })).text();
  const token = await ask("PUT", "latest/api/token", { "x-aws-ec2-metadata-token-ttl-seconds": "300" });
  const headers = { "x-aws-ec2-metadata-token": headerValue(token, "the metadata service's token") };
  const roles = "latest/meta-data/iam/security-credentials/";
  const role = (await ask("GET", roles, headers)).trim();
  if (!/^[\w+=,.@-]+$/.test(role))
    throw new StoreError(`${base.origin} names no role; ${wayOut}`, "BadAnswer");
  return keysIn(await ask("GET", roles + role, headers), base, wayOut);
}

/** The error for an invalid header would quote it. */
function headerValue(text: string, what: string): string {
  if (/[^ -~]/.test(text.trim())) throw new StoreError(`${what} has a character that is not valid`);
  return text.trim();
}

function keysIn(json: string, { origin }: URL, wayOut: string): RoleKeys {
  const refusal = new StoreError(`the answer of ${origin} has no keys; ${wayOut}`, "BadAnswer");
  let keys: RoleKeys;
  try {
    keys = JSON.parse(json) ?? {};
  } catch {
    // The parser's error would quote the answer.
    throw refusal;
  }
  const fields = [keys.AccessKeyId, keys.SecretAccessKey, keys.Token, keys.Expiration];
  if (fields.some((field) => typeof field !== "string")) throw refusal;
  return keys;
}
