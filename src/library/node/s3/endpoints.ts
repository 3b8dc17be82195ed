// The URLs of a bucket and of STS: those that the AWS CLI computes from the same settings.
import { isIP } from "node:net";
import { type AwsSettings, isTrue } from "./settings.js";
import { StoreError } from "./store-error.js";

/** By the start of a region's name. All other regions are under amazonaws.com. */
const DOMAINS: Readonly<Record<string, string>> = {
  "cn-": "amazonaws.com.cn",
  "eusc-": "amazonaws.eu",
  "us-iso-": "c2s.ic.gov",
  "us-isob-": "sc2s.sgov.gov",
  "us-isof-": "csp.hci.ic.gov",
  "eu-isoe-": "cloud.adc-e.uk",
};

/** Directory buckets, and the aliases of Outposts and of Multi-Region Access Points, have endpoints of their own. */
const SPECIAL_BUCKET = /(--(x|xa|op)-s3|\.mrap)$/;

/** Without a slash at its end. */
export function bucketUrl(settings: AwsSettings, bucket: string): string {
  const style = settings.profile["s3.addressing_style"] ?? "auto";
  if (!["auto", "path", "virtual"].includes(style))
    throw new StoreError("the profile's addressing_style is not valid; use auto, path or virtual");
  const own = settings.endpoint("s3");
  const isAccelerated = isTrue(settings.profile["s3.use_accelerate_endpoint"]);
  if (own === null && SPECIAL_BUCKET.test(bucket))
    throw new StoreError("this kind of bucket is not supported; use a general purpose bucket");
  const base = own ?? amazonS3(settings, isAccelerated);
  const wantsHost = style === "virtual" || (style === "auto" && own === null);
  const isInHost = wantsHost && fitsHost(bucket, base);
  if (isAccelerated && (own !== null || !isInHost)) {
    throw new StoreError(
      "use_accelerate_endpoint works only with Amazon's endpoint, and the bucket in the host name; remove it from the profile",
    );
  }
  const path = base.pathname.replace(/\/$/, "");
  return isInHost ? `${base.protocol}//${bucket}.${base.host}${path}` : `${base.origin}${path}/${bucket}`;
}

/** A certificate for `*.host` does not cover a name with dots. */
function fitsHost(bucket: string, { protocol, hostname }: URL): boolean {
  if (isIP(hostname.replace(/^\[|\]$/g, "")) !== 0 || isIP(bucket) !== 0 || bucket.length < 3) return false;
  const labels = protocol === "http:" ? bucket.split(".") : [bucket];
  return labels.every((label) => /^(?!-)[a-z\d-]{1,63}(?<!-)$/.test(label));
}

function amazonS3({ region, profile, isOn }: AwsSettings, isAccelerated: boolean): URL {
  const isFips = isOn("use_fips_endpoint");
  const ofS3 = profile["s3.use_dualstack_endpoint"];
  const stack = (ofS3 === undefined ? isOn("use_dualstack_endpoint") : isTrue(ofS3)) ? ".dualstack" : "";
  if (isAccelerated && isFips)
    throw new StoreError("use_accelerate_endpoint and use_fips_endpoint exclude each other; turn one off");
  if (isAccelerated && domainOf(region) !== "amazonaws.com")
    throw new StoreError(`${region} has no accelerated endpoint; turn use_accelerate_endpoint off`);
  if (isFips && region.startsWith("cn-"))
    throw new StoreError(`${region} has no endpoint for FIPS; turn use_fips_endpoint off`);
  const host = isAccelerated ? `s3-accelerate${stack}` : `s3${isFips ? "-fips" : ""}${stack}.${region}`;
  return new URL(`https://${host}.${domainOf(region)}`);
}

export function stsUrl({ region, endpoint, isOn }: AwsSettings): URL {
  // In GovCloud, the ordinary endpoint is the one for FIPS.
  const service = isOn("use_fips_endpoint") && !region.startsWith("us-gov-") ? "sts-fips" : "sts";
  return endpoint("sts") ?? new URL(`https://${service}.${region}.${domainOf(region)}`);
}

function domainOf(region: string): string {
  if (/fips|-global$/.test(region))
    throw new StoreError(`${region} is not a region; set AWS_REGION to that of the bucket`);
  return Object.entries(DOMAINS).find(([start]) => region.startsWith(start))?.[1] ?? "amazonaws.com";
}
