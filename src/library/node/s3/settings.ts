// The settings that tools for AWS have in common: a variable, or else the profile in the files of ~/.aws.
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { fileSentence } from "../directory/file-errors.js";
import { StoreError } from "./store-error.js";

export type Values = Readonly<Record<string, string | undefined>>;

export interface AwsSettings {
  readonly env: Values;
  readonly profile: Values;
  readonly region: string;
  /** Certificates that are trusted in place of the usual ones. */
  readonly ca: string | undefined;
  /** Null: that of Amazon. */
  endpoint(service: "s3" | "sts"): URL | null;
}

export async function readSettings(env: Values): Promise<AwsSettings> {
  const name = env.AWS_PROFILE || "default";
  const config = sectionsOf(await sharedFile(env, "AWS_CONFIG_FILE", "config"));
  const keys = sectionsOf(await sharedFile(env, "AWS_SHARED_CREDENTIALS_FILE", "credentials"));
  const profile = { ...config.get(name), ...config.get(`profile ${name}`), ...keys.get(name) };
  if (name !== "default" && Object.keys(profile).length === 0)
    throw new StoreError(`there is no profile "${name}" in the AWS files; add it, or correct AWS_PROFILE`);
  const region = env.AWS_REGION || env.AWS_DEFAULT_REGION || profile.region || "us-east-1";
  if (!/^[\w-]+$/.test(region))
    throw new StoreError("the region is not valid; set AWS_REGION to a name such as eu-west-1");
  const bundle = env.AWS_CA_BUNDLE || profile.ca_bundle;
  const ca = bundle ? await readNamedFile("AWS_CA_BUNDLE", bundle) : undefined;
  const endpoint = (service: string): URL | null => {
    const text =
      env[`AWS_ENDPOINT_URL_${service.toUpperCase()}`] ||
      env.AWS_ENDPOINT_URL ||
      config.get(`services ${profile.services}`)?.[`${service}.endpoint_url`] ||
      profile.endpoint_url;
    if (!text) return null;
    if (/^https?:\/\/[^@?#]+$/.test(text) && URL.canParse(text)) return new URL(text);
    throw new StoreError(
      "the endpoint is not valid; set AWS_ENDPOINT_URL to a URL such as https://host:9000, without a password",
    );
  };
  return { env, profile, region, ca, endpoint };
}

export function amazonHost(service: "s3" | "sts", region: string): string {
  return `${service}.${region}.amazonaws.com${region.startsWith("cn-") ? ".cn" : ""}`;
}

export function readNamedFile(variable: string, path: string): Promise<string> {
  return readFile(path, "utf8").catch((error: NodeJS.ErrnoException) => {
    throw new StoreError(`cannot read ${variable}: ${fileSentence(error, path)}`, error.code);
  });
}

async function sharedFile(env: Values, variable: string, name: string): Promise<string> {
  if (env[variable]) return readNamedFile(variable, env[variable]);
  const home = env.HOME || env.USERPROFILE;
  if (!home) return "";
  return readNamedFile(variable, join(home, ".aws", name)).catch((error: StoreError) => {
    // A service often has no home, or is kept out of it.
    if (["ENOENT", "ENOTDIR", "EACCES"].includes(error.code)) return "";
    throw error;
  });
}

/** A key that is indented below one without a value gets both names, as in `s3.endpoint_url`. */
function sectionsOf(text: string): Map<string, Values> {
  const sections = new Map<string, Values>();
  let section: Record<string, string | undefined> = {};
  let parent = "";
  for (const line of text.split("\n").map((each) => each.trimEnd().replace(/(^|\s+)[#;].*/, ""))) {
    const heading = /^\s*\[(.*)\]$/.exec(line)?.[1]?.trim();
    if (heading !== undefined) {
      section = { ...sections.get(heading) };
      sections.set(heading, section);
      parent = "";
    }
    const [, indent, key, value = ""] = /^(\s*)(\w+)\s*=\s*(.*)$/.exec(line) ?? [];
    if (key === undefined) continue;
    if (indent === "") parent = value === "" ? `${key}.` : "";
    section[(parent + key).toLowerCase()] = value;
  }
  return sections;
}
