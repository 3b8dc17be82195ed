// The settings that tools for AWS have in common: a variable, or else the profile in the files of ~/.aws. Rule: they
// lead where they lead the AWS CLI, or are refused.

import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { asUtf8 } from "../../../transport/tls/as-utf8.js";
import { fileSentence } from "../directory/file-errors.js";
import { sectionNamed, sectionsOf, type Values } from "./aws-files.js";
import { StoreError } from "./store-error.js";

export type Service = "s3" | "sts";

export interface AwsSettings {
  readonly env: Values;
  readonly profile: Values;
  readonly region: string;
  /** Certificates that are trusted in place of the usual ones. */
  readonly ca: string | undefined;
  /** Null: that of Amazon. */
  endpoint(service: Service): URL | null;
  /** Whether a switch such as `use_fips_endpoint` is on, in its variable or else in the profile. */
  isOn(setting: string): boolean;
}

export async function readSettings(env: Values): Promise<AwsSettings> {
  const config = await sharedFile(env, "AWS_CONFIG_FILE", "config");
  const keys = await sharedFile(env, "AWS_SHARED_CREDENTIALS_FILE", "credentials");
  const profile = profileOf(profileName(env), config, keys);
  const region = env.AWS_REGION || env.AWS_DEFAULT_REGION || profile.region || "us-east-1";
  if (!/^[\w-]+$/.test(region))
    throw new StoreError("the region is not valid; set AWS_REGION to a name such as eu-west-1");
  const bundle = env.AWS_CA_BUNDLE || profile.ca_bundle;
  const ca = bundle ? await readNamedFile("AWS_CA_BUNDLE", bundle) : undefined;
  const isOn = (setting: string): boolean => isTrue(env[`AWS_${setting.toUpperCase()}`] ?? profile[setting]);
  const endpoint = (service: Service): URL | null => {
    if (isOn("ignore_configured_endpoint_urls")) return null;
    const text =
      env[`AWS_ENDPOINT_URL_${service.toUpperCase()}`] ||
      env.AWS_ENDPOINT_URL ||
      servicesOf(profile, config)[`${service}.endpoint_url`] ||
      profile.endpoint_url;
    if (!text) return null;
    if (/^https?:\/\/[^@?#\s]+$/.test(text.trim()) && URL.canParse(text)) return new URL(text);
    throw new StoreError(
      "the endpoint is not valid; set AWS_ENDPOINT_URL to a URL such as https://host:9000, without a password",
    );
  };
  const settings = { env, profile, region, ca, endpoint, isOn };
  refuseMisplacedEndpoint(settings);
  return settings;
}

export function isTrue(value: string | undefined): boolean {
  return value?.toLowerCase() === "true";
}

function profileName({ AWS_PROFILE: name, AWS_DEFAULT_PROFILE: older }: Values): string {
  // The tools of AWS disagree about which one counts.
  if (name && older && name !== older)
    throw new StoreError("AWS_PROFILE and AWS_DEFAULT_PROFILE name different profiles; unset one of them");
  return name || older || "default";
}

type Sections = ReadonlyMap<string, Values>;

function profileOf(name: string, config: Sections, keys: Sections): Values {
  const configured = sectionNamed(config, "profile", name);
  if (configured === undefined && config.has(name)) {
    throw new StoreError(
      `the AWS CLI ignores the section [${name}] of the config file; change its heading to [profile ${name}]`,
    );
  }
  const stored = keys.get(name);
  if (name !== "default" && configured === undefined && stored === undefined)
    throw new StoreError(`there is no profile "${name}" in the AWS files; add it, or correct AWS_PROFILE`);
  // A setting in the credentials file also replaces what is indented below it in the config file.
  const kept = Object.entries(configured ?? {}).filter(([key]) => stored?.[key.split(".")[0]!] === undefined);
  return { ...Object.fromEntries(kept), ...stored };
}

function servicesOf({ services: name }: Values, config: Sections): Values {
  if (name === undefined) return {};
  const section = sectionNamed(config, "services", name);
  if (section !== undefined && Object.keys(section).length > 0) return section;
  throw new StoreError(
    "the section that the profile names in services is missing or empty; add it to the config file, or remove that setting",
  );
}

/** The CLI would go to Amazon without a word, but whoever has written such a profile means another store. */
function refuseMisplacedEndpoint({ profile, endpoint, isOn }: AwsSettings): void {
  const misplaced = Object.entries(profile).find(
    ([key, value]) => key === "s3.endpoint_url" || /\nendpoint_url\b/.test(value ?? ""),
  );
  if (misplaced === undefined || endpoint("s3") !== null || isOn("ignore_configured_endpoint_urls")) return;
  throw new StoreError(
    `the profile has endpoint_url indented below ${misplaced[0].split(".")[0]}, where the AWS CLI ignores it; remove the indentation`,
  );
}

export async function readNamedFile(variable: string, path: string): Promise<string> {
  const bytes = await readFile(path).catch((error: NodeJS.ErrnoException) => {
    throw new StoreError(`cannot read ${variable}: ${fileSentence(error, path)}`, error.code);
  });
  return asUtf8(bytes).toString();
}

async function sharedFile(env: Values, variable: string, name: string): Promise<Sections> {
  const home = env.HOME || env.USERPROFILE;
  const given = env[variable]?.replace(/^~(?=[/\\])/, (tilde) => home ?? tilde);
  if (given) return sectionsOf(await readNamedFile(variable, given), given);
  if (!home) return new Map();
  const path = join(home, ".aws", name);
  const text = await readNamedFile(variable, path).catch((error: StoreError) => {
    // A service often has no home, or is kept out of it.
    if (["ENOENT", "ENOTDIR", "EACCES"].includes(error.code)) return "";
    throw error;
  });
  return sectionsOf(text, path);
}
