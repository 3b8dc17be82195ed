// Where the variables and files of AWS lead. No request is sent.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { scratchFolder } from "../../../../test/support/scratch-folder.js";
import type { Values } from "./aws-files.js";
import { objectUrl } from "./bucket.js";
import { Credentials } from "./credentials.js";
import { ignoredSettings } from "./ignored-settings.js";
import { type AwsSettings, readSettings } from "./settings.js";

function settingsOf(config: string, env: Values = {}): Promise<AwsSettings> {
  const HOME = scratchFolder();
  writeFileSync(join(HOME, "config"), config.replaceAll("\n", "\r\n"));
  return readSettings({ HOME, AWS_CONFIG_FILE: "~/config", ...env });
}

async function urlOf(config: string, env: Values = {}, bucket = "bucket"): Promise<string> {
  return objectUrl(await settingsOf(config, env), bucket, "a b/c").href.replace("/a%20b/c", "");
}

const OWN = "endpoint_url = http://own";

test("the endpoint comes from variables, then from the profile, and is otherwise Amazon's", async () => {
  assert.equal(await urlOf(""), "https://bucket.s3.us-east-1.amazonaws.com");
  assert.equal(await urlOf("", { AWS_REGION: "eu-west-1" }, "b.c"), "https://s3.eu-west-1.amazonaws.com/b.c");
  const config = `[default]\nendpoint_url = http://one/ # why\n[profile p]\nservices=own\n[services own]\ns3 =\n  endpoint_url = http://two\nsts =\n  endpoint_url = http://other`;
  assert.equal(await urlOf(config), "http://one/bucket");
  assert.match(await urlOf(config, { AWS_PROFILE: "p" }), /two/);
  assert.match(await urlOf(config, { AWS_DEFAULT_PROFILE: "p" }), /two/);
  assert.match(await urlOf(config, { AWS_ENDPOINT_URL: "http://three" }), /three/);
  assert.match(
    await urlOf("", { AWS_ENDPOINT_URL: "http://three", AWS_ENDPOINT_URL_S3: "http://four" }),
    /four/,
  );
  assert.match(await urlOf(config, { AWS_IGNORE_CONFIGURED_ENDPOINT_URLS: "true" }), /amazonaws/);
});

test("a profile is found however the AWS CLI lets it be written", async () => {
  for (const [name, config] of [
    ["my store", `[profile "my store"]\n${OWN}`],
    ["my store", `[profile 'my store']\n${OWN}`],
    ["p", `[profile  p]\n${OWN}`],
    ["p", `[profile p]\n  services = own\n[services own]\n  s3 =\n    ${OWN}`],
    ["p", `[profile p]\n${OWN}\n[profile other]# old\nendpoint_url = http://other`],
    ["p", "[profile p]\nEndpoint_URL: http://own"],
    ["p", `[DEFAULT]\n${OWN}\n[profile p]`],
    ["default", `[default]\nendpoint_url = http://other\n[profile default]\n${OWN}`],
  ] as const)
    assert.equal(await urlOf(config, { AWS_PROFILE: name }), "http://own/bucket", config);
});

test("the addressing style, the partition and the kinds of Amazon's endpoints are followed", async () => {
  for (const [config, expected] of [
    [`${OWN}\ns3 =\n  addressing_style = virtual`, "http://bucket.own"],
    ["endpoint_url = http://127.0.0.1\ns3 =\n  addressing_style = virtual", "http://127.0.0.1/bucket"],
    ["s3 =\n  addressing_style = path", "https://s3.us-east-1.amazonaws.com/bucket"],
    ["region = eusc-de-east-1", "https://bucket.s3.eusc-de-east-1.amazonaws.eu"],
    ["use_fips_endpoint = true", "https://bucket.s3-fips.us-east-1.amazonaws.com"],
    ["use_dualstack_endpoint = True", "https://bucket.s3.dualstack.us-east-1.amazonaws.com"],
    ["s3 =\n  use_accelerate_endpoint = true", "https://bucket.s3-accelerate.amazonaws.com"],
  ])
    assert.equal(await urlOf(`[default]\n${config}`), expected);
});

test("what would lead elsewhere than its author means is refused", async () => {
  for (const [config, expected] of [
    ["[default]", /no profile "p"/],
    [`[p]\n${OWN}`, /change its heading to \[profile p\]/],
    ["[profile p]\nservices = absent", /names in services is missing/],
    [`[profile p]\ns3 =\n  ${OWN}`, /indented below s3/],
    [`[profile p]\noutput = json\n  ${OWN}`, /indented below output/],
    [`[profile p]\n${OWN}\n${OWN}`, /line 3 of .* repeats a setting/],
    ["[profile p]\n[profile p]", /line 2 of .* repeats a heading/],
    ["[profile p]\nsecret", /line 2 of \S+ is neither a heading nor a setting; correct it$/],
    ["[profile p]\ns3 =\n  addressing_style = host", /use auto, path or virtual/],
  ] as const)
    await assert.rejects(urlOf(config, { AWS_PROFILE: "p" }), expected);
  await assert.rejects(urlOf("", { AWS_PROFILE: "p", AWS_DEFAULT_PROFILE: "q" }), /different profiles/);
  await assert.rejects(urlOf("", {}, "b--use1-az4--x-s3"), /general purpose bucket/);
});

function allWarnings(settings: AwsSettings, url: URL): string[] {
  return [...ignoredSettings(settings, url), ...new Credentials().warnings(settings)];
}

test("a setting that is not followed draws a warning", async () => {
  const warningsOf = async (config: string, env: Values = {}): Promise<string[]> =>
    allWarnings(await settingsOf(`[default]\n${config}`, env), new URL("https://s3.example.com"));
  const proxy = { HTTPS_PROXY: "http://proxy" };
  assert.match(String(await warningsOf("", proxy)), /^HTTPS_PROXY is not followed/);
  assert.deepEqual(await warningsOf("", { ...proxy, NO_PROXY: "a, .example.com" }), []);
  assert.match(String(await warningsOf("role_arn = r\nsource_profile = default")), /^source_profile/);
  assert.match(String(await warningsOf("s3 =\n  signature_version = s3")), /^signature_version/);
});
