// Finds the keys that sign requests, in the order of the AWS CLI. Rule: only what is configured is tried, so no
// metadata service is asked unless a setting says so.

import { messageOf } from "../../../base/thrown.js";
import { sleep } from "../../../runtime/timers.js";
import type { CredentialsProvider } from "./credentials-option.js";
import {
  containerKeys,
  containerUrl,
  instanceKeys,
  instanceUrl,
  type Limits,
  type RoleKeys,
  webIdentityKeys,
} from "./role-keys.js";
import type { AwsSettings } from "./settings.js";
import { StoreError } from "./store-error.js";

/** Temporary keys are replaced so long before they expire. */
const MARGIN_MS = 300_000;

/** The ways of the CLI to get keys that we lack. */
const OTHER_LOGINS = [
  "source_profile",
  "credential_source",
  "credential_process",
  "sso_session",
  "sso_start_url",
  "login_session",
];

interface Keys {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  /** Empty if there is none. */
  readonly sessionToken: string;
}

export class Credentials {
  readonly #provider: CredentialsProvider | undefined;
  #temporary: { readonly keys: Keys; readonly expiresAt: number } | null = null;

  constructor(provider?: CredentialsProvider) {
    this.#provider = provider;
  }

  /** About the settings by which the CLI would log in as somebody else. */
  warnings(settings: AwsSettings): string[] {
    const { env, profile } = settings;
    if (this.#provider !== undefined || env.AWS_ACCESS_KEY_ID) return [];
    const hasWebIdentity = Boolean(env.AWS_WEB_IDENTITY_TOKEN_FILE || profile.web_identity_token_file);
    const role = hasWebIdentity ? env.AWS_ROLE_ARN || profile.role_arn : undefined;
    const ignored =
      unsupportedLogin(settings) ?? (profile.role_arn && profile.role_arn !== role ? "role_arn" : undefined);
    if (ignored === undefined) return [];
    const instead = hasWebIdentity
      ? "the role of the web identity is used"
      : "only keys in that profile are used";
    return [`${ignored} in the AWS profile is not followed: ${instead}`];
  }

  async keys(settings: AwsSettings, limits: Limits): Promise<Keys> {
    const { env, profile } = settings;
    const provider = this.#provider;
    if (provider !== undefined) return this.#ofRole(() => providedKeys(provider, limits));
    if (env.AWS_ACCESS_KEY_ID)
      return checked(env.AWS_ACCESS_KEY_ID, env.AWS_SECRET_ACCESS_KEY, env.AWS_SESSION_TOKEN);
    const tokenFile = env.AWS_WEB_IDENTITY_TOKEN_FILE || profile.web_identity_token_file;
    if (tokenFile) return this.#ofRole(() => webIdentityKeys(settings, tokenFile, limits));
    if (profile.aws_access_key_id)
      return checked(profile.aws_access_key_id, profile.aws_secret_access_key, profile.aws_session_token);
    // The role of the container or the instance would be somebody else than the profile means.
    const login = unsupportedLogin(settings);
    if (login !== undefined) {
      throw new StoreError(
        `${login} in the AWS profile is not supported; set AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN, or use another profile`,
      );
    }
    const container = containerUrl(env);
    if (container !== null) return this.#ofRole(() => containerKeys(settings, container, limits));
    const instance = instanceUrl(settings);
    if (instance !== null) return this.#ofRole(() => instanceKeys(settings, instance, limits));
    throw noCredentials();
  }

  async #ofRole(fetchKeys: () => Promise<RoleKeys>): Promise<Keys> {
    if (this.#temporary === null || !(Date.now() < this.#temporary.expiresAt - MARGIN_MS)) {
      const { AccessKeyId, SecretAccessKey, Token, Expiration } = await fetchKeys();
      this.#temporary = {
        keys: checked(AccessKeyId, SecretAccessKey, Token),
        expiresAt: Date.parse(Expiration),
      };
    }
    return this.#temporary.keys;
  }
}

/** The setting of the profile by which the CLI would get its keys, if we cannot follow it. */
function unsupportedLogin({ profile }: AwsSettings): string | undefined {
  return OTHER_LOGINS.find((setting) => profile[setting] !== undefined);
}

async function providedKeys(provider: CredentialsProvider, { idleMs, signal }: Limits): Promise<RoleKeys> {
  const done = new AbortController();
  // A function that hangs must not keep the replica from closing.
  const timeout = async (): Promise<never> => {
    await sleep(idleMs, AbortSignal.any([done.signal, ...(signal ? [signal] : [])]));
    throw new Error(`no answer within ${idleMs} ms`);
  };
  try {
    const given = await Promise.race([provider(), timeout()]);
    if (!given?.accessKeyId || !given.secretAccessKey)
      throw new Error("its result lacks accessKeyId or secretAccessKey");
    return {
      AccessKeyId: given.accessKeyId,
      SecretAccessKey: given.secretAccessKey,
      Token: given.sessionToken ?? "",
      Expiration: String(given.expiration),
    };
  } catch (error) {
    signal?.throwIfAborted();
    throw new StoreError(`the function in the option credentials has failed: ${messageOf(error)}`);
  } finally {
    done.abort();
  }
}

function noCredentials(): StoreError {
  return new StoreError(
    "there are no credentials; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, put keys into ~/.aws/credentials, or set AWS_EC2_METADATA_DISABLED=false to use an EC2 instance's role",
  );
}

function checked(id = "", secret = "", token = ""): Keys {
  // A secret of Kubernetes often ends with a line break.
  const keys = { accessKeyId: id.trim(), secretAccessKey: secret.trim(), sessionToken: token.trim() };
  if (keys.accessKeyId === "" || keys.secretAccessKey === "") throw noCredentials();
  // The error for an invalid header would quote it.
  if (/[^ -~]/.test(keys.accessKeyId + keys.sessionToken))
    throw new StoreError(
      "the access key or the session token has a character that is not valid; copy it again",
    );
  return keys;
}
