// Settings, credentials and odd answers, against a mock on loopback. `test/programs/backups/` has a real store.
import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import type { IncomingHttpHeaders } from "node:http";
import { createServer } from "node:https";
import { join } from "node:path";
import { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { inspect } from "node:util";
import { freePort } from "../../../../test/support/free-port.js";
import { scratchFolder } from "../../../../test/support/scratch-folder.js";
import { TIMER_SOURCE } from "../../../runtime/timers.js";
import { makeAuthority } from "../../../transport/tls/certificates-for-tests.js";
import type { Values } from "./aws-files.js";
import { Bucket } from "./bucket.js";
import { Credentials } from "./credentials.js";
import type { CredentialsProvider } from "./credentials-option.js";
import { PATIENCE, withRetries } from "./request.js";
import { containerUrl, instanceUrl } from "./role-keys.js";
import { readSettings } from "./settings.js";
import { StoreError } from "./store-error.js";

const KEYS = { AWS_ACCESS_KEY_ID: "hidden-id", AWS_SECRET_ACCESS_KEY: "hidden-secret\n" };
const { cert, key } = await makeAuthority("store", { hosts: ["127.0.0.1"], usages: ["server"] });

interface Seen {
  readonly line: string;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

function fileWith(...lines: string[]): string {
  const path = join(scratchFolder(), "file");
  writeFileSync(path, lines.join("\r\n"));
  return path;
}

/** It stays silent if `answer` returns null. */
async function mockStore(t: TestContext, answer: (request: Seen) => [number, string] | null) {
  const seen: Seen[] = [];
  const server = createServer({ cert, key }, async (request, response) => {
    const one = {
      line: `${request.method} ${request.url}`,
      headers: request.headers,
      body: await text(request),
    };
    seen.push(one);
    const [status, body] = answer(one) ?? [];
    if (status !== undefined) response.writeHead(status, { etag: '"1"' }).end(body);
  });
  const port = await freePort();
  await once(server.listen(port, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  const there = { AWS_ENDPOINT_URL: `https://127.0.0.1:${port}`, AWS_CA_BUNDLE: fileWith(cert) };
  const bucket = (env: Values, idleMs = 60_000) =>
    new Bucket("b", { ...there, ...env }, { tries: 3, pauseMs: 1, idleMs });
  return { seen, bucket, there };
}

test("keys in a file can be replaced, and those in variables come first", async (t) => {
  const { seen, bucket } = await mockStore(t, () => [204, ""]);
  const env = { AWS_SHARED_CREDENTIALS_FILE: fileWith() };
  const same = bucket(env);
  for (const id of ["old", "new"]) {
    writeFileSync(
      env.AWS_SHARED_CREDENTIALS_FILE,
      `[default]\naws_access_key_id=${id}\naws_secret_access_key=s`,
    );
    await same.delete("k");
  }
  await bucket({ ...env, ...KEYS }).delete("k");
  assert.deepEqual(
    seen.map(({ headers }) => /Credential=(.*?)\//.exec(headers.authorization!)![1]),
    ["old", "new", "hidden-id"],
  );
});

test("a web identity token is exchanged for keys, and again shortly before they expire", async (t) => {
  const { seen, bucket } = await mockStore(t, ({ body }) => {
    const token = new URLSearchParams(body).get("WebIdentityToken");
    const end = new Date(Date.now() + (token === "first" ? 60_000 : 3_600_000)).toISOString();
    const fields = {
      AccessKeyId: "i",
      SecretAccessKey: "s",
      SessionToken: `for&#43;${token}`,
      Expiration: end,
    };
    return [
      200,
      Object.entries(fields)
        .map(([name, value]) => `<${name}>${value}</${name}>`)
        .join(""),
    ];
  });
  const file = fileWith();
  const same = bucket({ AWS_WEB_IDENTITY_TOKEN_FILE: file, AWS_ROLE_ARN: "role" });
  for (const token of ["first", "second", "third"]) {
    writeFileSync(file, `${token}\n`);
    await same.delete("k");
  }
  assert.match(seen[0]!.body, /^Action=AssumeRoleWithWebIdentity&Version=2011-06-15&RoleArn=role&/);
  assert.deepEqual(
    seen.map(({ line, headers }) => headers["x-amz-security-token"] ?? line),
    ["POST /", "for+first", "POST /", "for+second", "for+second"],
  );
});

test("errors name the way out but no credential, even if the server repeats the request", async (t) => {
  const { seen, bucket } = await mockStore(t, (request) => [
    403,
    `<Error><Code>AccessDenied</Code><Message>${JSON.stringify(request)}</Message></Error>`,
  ]);
  for (const [env, expected] of [
    [{ ...KEYS, AWS_SESSION_TOKEN: "hidden" }, /403 AccessDenied; check the credentials/],
    [{ AWS_WEB_IDENTITY_TOKEN_FILE: fileWith("hidden"), AWS_ROLE_ARN: "role" }, /403 AccessDenied/],
    [{ ...KEYS, AWS_SESSION_TOKEN: "hidden\ntoken" }, /copy it again/],
    [{ ...KEYS, AWS_ENDPOINT_URL: "http://a:hidden@127.0.0.1" }, /without a password/],
    [{ ...KEYS, AWS_CA_BUNDLE: "" }, /set AWS_CA_BUNDLE/],
    [{}, /no credentials; set AWS_ACCESS_KEY_ID/],
  ] as const) {
    const shown = await bucket(env).list("").then(String, inspect);
    assert.match(shown, expected);
    assert.doesNotMatch(shown, /hidden/);
  }
  assert.equal(seen.length, 2, "a refusal is not tried again");
});

test("an error in an answer with status 200 is tried again, and then cancels the upload", async (t) => {
  const { seen, bucket } = await mockStore(t, ({ line }) => [
    200,
    line.endsWith("uploads=") ? "<UploadId>7</UploadId>" : "  <Error><Code>InternalError</Code></Error>",
  ]);
  await assert.rejects(bucket(KEYS).write("k", Readable.from([Buffer.of(1)])), /200 InternalError/);
  assert.equal(seen[1]!.headers["content-length"], "1", "S3 takes no chunked body");
  assert.deepEqual(
    seen.slice(2).map(({ line }) => line),
    ["POST", "POST", "POST", "DELETE"].map((method) => `${method} /b/k?uploadId=7`),
  );
});

test("a list goes on to its last page", async (t) => {
  const first =
    "<Key>a&amp;b</Key><IsTruncated>true</IsTruncated><NextContinuationToken>1+/=</NextContinuationToken>";
  const last = "<Key>c</Key><IsTruncated>false</IsTruncated>";
  const { bucket } = await mockStore(t, ({ line }) => [
    200,
    line.endsWith("&continuation-token=1%2B%2F%3D") ? last : first,
  ]);
  assert.deepEqual(await bucket(KEYS).list(""), ["a&b", "c"]);
});

test("silence ends in an error, and a web page is no empty list", async (t) => {
  const { bucket } = await mockStore(t, ({ line }) => (line.startsWith("GET") ? [200, "<html>"] : null));
  await assert.rejects(bucket(KEYS, 30).delete("k"), /no answer from .* \(timed out\)/);
  await assert.rejects(bucket(KEYS).list(""), /leads to the S3 API/);
});

test("an outage of a minute is outlasted, with one warning, and a longer one ends in its error", async (t) => {
  let now = 0;
  t.mock.method(TIMER_SOURCE, "now", () => now);
  t.mock.method(TIMER_SOURCE, "setTimeout", (task: () => void, ms: number) => {
    now += ms;
    return setImmediate(task);
  });
  for (const tryMs of [0, PATIENCE.idleMs]) {
    const warnings: string[] = [];
    const after = (outageMs: number): Promise<string> => {
      const end = now + outageMs;
      const attempt = async (): Promise<string> => {
        if (now >= end) return "done";
        now += tryMs;
        throw new StoreError("down", "SlowDown", true);
      };
      return withRetries(PATIENCE, undefined, attempt, (text) => warnings.push(text));
    };
    assert.equal(await after(65_000), "done");
    assert.equal(warnings.length, tryMs === 0 ? 1 : 0);
    await assert.rejects(after(200_000), { code: "SlowDown" });
  }
});

test("errors keep their codes, and get advice that fits", async (t) => {
  for (const [status, code, advice] of [
    [400, "KMS.DisabledException", /400 KMS.DisabledException; check that the bucket's KMS key is enabled/],
    [403, "InvalidObjectState", /403 InvalidObjectState; the object is archived/],
    [400, "InvalidS3Uri", /400 InvalidS3Uri/],
  ] as const) {
    const { bucket } = await mockStore(t, () => [status, `<Error><Code>${code}</Code></Error>`]);
    await assert.rejects(bucket(KEYS).read("k").next(), { code, message: advice });
  }
});

test("a store without conditional writes gets the upload without the condition", async (t) => {
  const { bucket } = await mockStore(t, ({ headers }) =>
    headers["if-none-match"] ? [501, "<Code>NotImplemented</Code>"] : [200, "<UploadId>7</UploadId>"],
  );
  assert.equal(await bucket(KEYS).write("k", Readable.from([Buffer.of(1)]), undefined, true), "written");
});

function roleKeys(token: string, lifeMs: number): [number, string] {
  const Expiration = new Date(Date.now() + lifeMs).toISOString();
  return [200, JSON.stringify({ AccessKeyId: "i", SecretAccessKey: "s", Token: token, Expiration })];
}

test("a container's agent gives keys for its token, and again shortly before they expire", async (t) => {
  const { seen, bucket, there } = await mockStore(t, ({ line, headers: { authorization } }) => {
    if (line === "GET /broken") return [200, '{"SecretAccessKey": hidden'];
    return roleKeys(`for ${authorization}`, authorization === "first" ? 60_000 : 3_600_000);
  });
  const file = fileWith();
  const agent = { AWS_CONTAINER_CREDENTIALS_FULL_URI: `${there.AWS_ENDPOINT_URL}/keys` };
  const same = bucket({ ...agent, AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE: file });
  for (const token of ["first", "second", "third"]) {
    writeFileSync(file, `${token}\n`);
    await same.delete("k");
  }
  await bucket({ ...agent, AWS_CONTAINER_AUTHORIZATION_TOKEN: "fourth" }).delete("k");
  assert.deepEqual(
    seen.map(({ line, headers }) => headers["x-amz-security-token"] ?? line),
    ["GET /keys", "for first", "GET /keys", "for second", "for second", "GET /keys", "for fourth"],
  );
  const broken = bucket({ AWS_CONTAINER_CREDENTIALS_FULL_URI: `${there.AWS_ENDPOINT_URL}/broken` });
  const shown = await broken.delete("k").then(String, inspect);
  assert.match(shown, /has no keys; check the container's role/);
  assert.doesNotMatch(shown, /hidden/);
  const AWS_CONFIG_FILE = fileWith("[default]", "credential_process = /bin/keys");
  await assert.rejects(
    bucket({ ...agent, AWS_CONFIG_FILE }).delete("k"),
    /credential_process .* not supported/,
  );
});

test("an instance's role is used with IMDSv2", async (t) => {
  const roles = "GET /latest/meta-data/iam/security-credentials/";
  const { seen, bucket, there } = await mockStore(t, ({ line, headers }) => {
    if (line === "PUT /latest/api/token") return [200, "pass"];
    if (line.startsWith(roles) && headers["x-aws-ec2-metadata-token"] !== "pass") return [401, ""];
    return line === roles ? [200, "backups\n"] : roleKeys("of the role", 3_600_000);
  });
  const service = { AWS_EC2_METADATA_SERVICE_ENDPOINT: there.AWS_ENDPOINT_URL };
  await bucket(service).delete("k");
  await assert.rejects(
    bucket({ ...service, AWS_EC2_METADATA_DISABLED: "true" }).delete("k"),
    /no credentials/,
  );
  assert.deepEqual(
    seen.map(({ line, headers }) => headers["x-amz-security-token"] ?? line),
    ["PUT /latest/api/token", roles, `${roles}backups`, "of the role"],
  );
});

test("the addresses of agents are computed only from settings that ask for them", async () => {
  // Nothing here sends a request.
  assert.equal(containerUrl({}), null);
  const relative = (path: string) => containerUrl({ AWS_CONTAINER_CREDENTIALS_RELATIVE_URI: path })?.href;
  assert.equal(relative("/v2/credentials/a"), "http://169.254.170.2/v2/credentials/a");
  assert.throws(() => relative(".example.com/"), /must begin with a slash/);
  const full = (url: string) => containerUrl({ AWS_CONTAINER_CREDENTIALS_FULL_URI: url })?.href;
  for (const url of ["http://169.254.170.23/v1/credentials", "http://127.0.0.1:1/"])
    assert.equal(full(url), url);
  assert.throws(() => full("http://127.example.com/"), /must use https/);
  assert.equal(instanceUrl(await readSettings({})), null);
  const asked = await readSettings({ AWS_EC2_METADATA_DISABLED: "false" });
  assert.equal(instanceUrl(asked)?.href, "http://169.254.169.254/");
});

test("a login of the profile that is not followed is reported, also beside a web identity", async () => {
  const identity = { AWS_WEB_IDENTITY_TOKEN_FILE: fileWith("token"), AWS_ROLE_ARN: "pod" };
  for (const [line, expected] of [
    ["source_profile = other", /^source_profile .* web identity/],
    ["role_arn = backups", /^role_arn /],
    ["role_arn = pod", /^$/],
  ] as const) {
    const settings = await readSettings({ ...identity, AWS_CONFIG_FILE: fileWith("[default]", line) });
    assert.match(new Credentials().warnings(settings).join(), expected);
  }
});

test("the program's function comes before all settings, and is named if it fails or hangs", async (t) => {
  const { seen, there } = await mockStore(t, () => [204, ""]);
  const bucket = (provider: CredentialsProvider, idleMs = 60_000) =>
    new Bucket("b", { ...there, ...KEYS }, { tries: 1, pauseMs: 1, idleMs }, assert.fail, provider);
  let calls = 0;
  const same = bucket(async () => {
    calls += 1;
    const expiration = new Date(Date.now() + (calls === 1 ? 60_000 : 3_600_000));
    return { accessKeyId: `own${calls}`, secretAccessKey: "s", expiration };
  });
  for (let i = 0; i < 3; i += 1) await same.delete("k");
  assert.deepEqual(
    seen.map(({ headers }) => /Credential=(.*?)\//.exec(headers.authorization!)![1]),
    ["own1", "own2", "own2"],
  );
  await assert.rejects(bucket(() => ({}) as never).delete("k"), /option credentials .* lacks accessKeyId/);
  await assert.rejects(bucket(() => new Promise(() => {}), 1).delete("k"), /option credentials .* no answer/);
});
