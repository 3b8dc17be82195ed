// Finds the keys that sign requests: in variables, for a web identity token, or in the profile. Rule: only what is
// configured is tried, so no metadata service is ever asked.
import { type Request, required, send } from "./request.js";
import { type AwsSettings, amazonHost, readNamedFile } from "./settings.js";
import { StoreError } from "./store-error.js";

/** Temporary keys are replaced so long before they expire. */
const MARGIN_MS = 300_000;

interface Keys {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  /** Empty if there is none. */
  readonly sessionToken: string;
}

export class Credentials {
  #temporary: { readonly keys: Keys; readonly expiresAt: number } | null = null;

  async keys(settings: AwsSettings, limits: Pick<Request, "idleMs" | "signal">): Promise<Keys> {
    const { env, profile, region, ca } = settings;
    if (env.AWS_ACCESS_KEY_ID)
      return checked(env.AWS_ACCESS_KEY_ID, env.AWS_SECRET_ACCESS_KEY, env.AWS_SESSION_TOKEN);
    const tokenFile = env.AWS_WEB_IDENTITY_TOKEN_FILE || profile.web_identity_token_file;
    if (!tokenFile)
      return checked(profile.aws_access_key_id, profile.aws_secret_access_key, profile.aws_session_token);
    if (this.#temporary !== null && Date.now() < this.#temporary.expiresAt - MARGIN_MS)
      return this.#temporary.keys;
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
      url: settings.endpoint("sts") ?? new URL(`https://${amazonHost("sts", region)}`),
      headers: { "content-type": "application/x-www-form-urlencoded" },
      body: form.toString(),
      ca,
    });
    const field = (name: string): string => required(answer.text(), name);
    const keys = checked(field("AccessKeyId"), field("SecretAccessKey"), field("SessionToken"));
    this.#temporary = { keys, expiresAt: Date.parse(field("Expiration")) };
    return keys;
  }
}

function checked(id = "", secret = "", token = ""): Keys {
  // A secret of Kubernetes often ends with a line break.
  const keys = { accessKeyId: id.trim(), secretAccessKey: secret.trim(), sessionToken: token.trim() };
  if (keys.accessKeyId === "" || keys.secretAccessKey === "") {
    throw new StoreError(
      "there are no credentials; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_WEB_IDENTITY_TOKEN_FILE and AWS_ROLE_ARN, or put keys into ~/.aws/credentials",
    );
  }
  // The error for an invalid header would quote it.
  if (/[^ -~]/.test(keys.accessKeyId + keys.sessionToken))
    throw new StoreError(
      "the access key or the session token has a character that is not valid; copy it again",
    );
  return keys;
}
