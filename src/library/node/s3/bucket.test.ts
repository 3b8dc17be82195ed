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
import { makeAuthority } from "../../../transport/tls/certificates-for-tests.js";
import { Bucket, objectUrl } from "./bucket.js";
import { readSettings, type Values } from "./settings.js";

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
  return { seen, bucket };
}

test("the endpoint comes from variables, then from the profile, and is otherwise Amazon's", async () => {
  const urlOf = async (env: Values, bucket = "b") => objectUrl(await readSettings(env), bucket, "a b/c").href;
  assert.equal(await urlOf({ HOME: scratchFolder() }), "https://b.s3.us-east-1.amazonaws.com/a%20b/c");
  assert.equal(
    await urlOf({ AWS_REGION: "eu-west-1" }, "b.c"),
    "https://s3.eu-west-1.amazonaws.com/b.c/a%20b/c",
  );
  const AWS_CONFIG_FILE = fileWith(
    ...["[default]", "endpoint_url = http://one/ # why", "[profile p]", "services=own"],
    ...["[services own]", "s3 =", "  endpoint_url = http://two", "sts =", "  endpoint_url = http://other"],
  );
  assert.equal(await urlOf({ AWS_CONFIG_FILE }), "http://one/b/a%20b/c");
  assert.match(await urlOf({ AWS_CONFIG_FILE, AWS_PROFILE: "p" }), /two/);
  assert.match(await urlOf({ AWS_CONFIG_FILE, AWS_ENDPOINT_URL: "http://three" }), /three/);
  assert.match(await urlOf({ AWS_ENDPOINT_URL: "http://three", AWS_ENDPOINT_URL_S3: "http://four" }), /four/);
  await assert.rejects(urlOf({ AWS_CONFIG_FILE, AWS_PROFILE: "q" }), /no profile "q"/);
});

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
