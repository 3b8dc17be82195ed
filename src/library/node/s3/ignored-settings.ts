// The settings that the AWS CLI follows and we do not. None of them changes the bucket, so they only draw a warning.
import type { AwsSettings } from "./settings.js";

/** `url` is that of the bucket. */
export function ignoredSettings(settings: AwsSettings, url: URL): string[] {
  const { env, profile } = settings;
  const warnings: string[] = [];
  const scheme = url.protocol.replace(":", "");
  const proxy = [`${scheme}_proxy`, `${scheme.toUpperCase()}_PROXY`].find((name) => env[name]);
  if (proxy !== undefined && !isExempt(url, env.no_proxy ?? env.NO_PROXY ?? "")) {
    warnings.push(
      `${proxy} is not followed: requests go straight to ${url.origin}; if that is right, add its host to NO_PROXY`,
    );
  }
  const signature = profile["s3.signature_version"];
  if (signature !== undefined && signature !== "s3v4")
    warnings.push("signature_version in the AWS profile is not followed: requests are signed with version 4");
  if (profile["s3.max_bandwidth"] !== undefined)
    warnings.push("max_bandwidth in the AWS profile is not followed: transfers are not slowed down");
  return warnings;
}

function isExempt({ host, hostname }: URL, list: string): boolean {
  const names = list.split(",").map((name) => name.trim().replace(/^\./, "").toLowerCase());
  return names.some((name) => name === "*" || name === host || `.${hostname}`.endsWith(`.${name}`));
}
