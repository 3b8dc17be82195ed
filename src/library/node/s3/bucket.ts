// Lists, reads, writes and deletes the objects of a bucket. Rule: data moves in parts, each of which is retried on its
// own, and is hashed in small steps, because a member serves its clients on the same thread.
import { createHash } from "node:crypto";
import { AwsV4Signer } from "aws4fetch";
import { nextTurn } from "../../../runtime/timers.js";
import type { Values } from "./aws-files.js";
import { Credentials } from "./credentials.js";
import type { CredentialsProvider } from "./credentials-option.js";
import { bucketUrl } from "./endpoints.js";
import { ignoredSettings } from "./ignored-settings.js";
import { type Answer, lacking, PATIENCE, type Patience, required, send, withRetries } from "./request.js";
import { type AwsSettings, readSettings } from "./settings.js";
import { StoreError } from "./store-error.js";
import { textsOf } from "./xml.js";

/** S3 takes up to 10,000 parts of at least 5 MiB. */
export const PART_BYTES: number = 8 << 20;
const HASH_STEP_BYTES = 256 << 10;
/** With 1,000 keys each. One chain of an archive fills them in 115 days, if it gets a piece every second. */
const MAX_PAGES = 10_000;
/** Cancelling an upload must not hold up a member that stops. */
const CANCEL_MS = 2000;

interface Call {
  readonly query?: Readonly<Record<string, string>>;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array;
  readonly signal: AbortSignal | undefined;
}

/** `unsure`: the key has an object, which is either another one, or from a try whose answer was lost. */
export type Written = "written" | "unsure";

export class Bucket {
  readonly #name: string;
  readonly #env: Values;
  readonly #patience: Patience;
  readonly #credentials: Credentials;
  readonly #warn: (text: string) => void;
  /** Deriving one costs more than signing with it. A `Bucket` serves one backup, so there are few. */
  readonly #signingKeys = new Map<string, ArrayBuffer>();
  #hasCheckedSettings = false;
  /** The store's time at its last answer, in milliseconds since 1970; NaN if it has not told it. */
  storeTime: number = Number.NaN;

  constructor(
    name: string,
    env: Values = process.env,
    patience: Patience = PATIENCE,
    warn: (text: string) => void = () => {},
    provider?: CredentialsProvider,
  ) {
    this.#credentials = new Credentials(provider);
    this.#warn = warn;
    this.#name = name;
    this.#env = env;
    this.#patience = patience;
  }

  /** The keys that begin with `prefix` and have no further slash. */
  async list(prefix: string, signal?: AbortSignal): Promise<string[]> {
    const keys: string[] = [];
    for await (const page of this.pages(prefix, "", signal)) keys.push(...page);
    return keys;
  }

  /** The same keys, in order, without those up to `after`. Each page is fetched only when it is needed. */
  async *pages(prefix: string, after: string, signal?: AbortSignal): AsyncGenerator<string[]> {
    const query: Record<string, string> = { "list-type": "2", prefix, delimiter: "/" };
    if (after !== "") query["start-after"] = after;
    for (let page = 0; page < MAX_PAGES; page += 1) {
      const xml = (await this.#call("GET", "", { query, signal })).text();
      // A store may ignore `start-after`.
      yield textsOf(xml, "Key").filter((key) => key > after);
      if (required(xml, "IsTruncated") !== "true") return;
      delete query["start-after"];
      query["continuation-token"] = required(xml, "NextContinuationToken");
    }
    throw new StoreError(`the list of objects has more than ${MAX_PAGES} pages; use another prefix`);
  }

  async delete(key: string, signal?: AbortSignal): Promise<void> {
    await this.#call("DELETE", key, { signal });
  }

  async *read(key: string, signal?: AbortSignal): AsyncGenerator<Uint8Array> {
    const headers: Record<string, string> = {};
    for (let at = 0, size = 1; at < size;) {
      headers.range = `bytes=${at}-${at + PART_BYTES - 1}`;
      const answer = await this.#call("GET", key, { headers, signal });
      const { etag, "content-range": range, "content-length": length } = answer.headers;
      // A server may ignore a range that covers everything.
      const [, from = 0, total = length] = /^bytes (\d+)-\d+\/(\d+)$/.exec(range ?? "") ?? [];
      if (Number(from) !== at || total === undefined || answer.chunks.length === 0)
        throw lacking("Content-Range");
      size = Number(total);
      if (etag !== undefined) headers["if-match"] = etag;
      for (const chunk of answer.chunks) {
        at += chunk.length;
        yield chunk;
        await nextTurn();
      }
    }
  }

  /** For an object without content. */
  touch(key: string, signal?: AbortSignal): Promise<void> {
    return this.put(key, new Uint8Array(0), signal);
  }

  /** In one request, so it is for an object of about one part. */
  async put(key: string, body: Uint8Array, signal?: AbortSignal): Promise<void> {
    await this.#call("PUT", key, { headers: await md5Header(body), body, signal });
  }

  /**
   * The object appears whole or not at all. Only reading it proves that it is there. With `mustBeNew`, a store that has
   * conditional writes replaces no object.
   */
  async write(
    key: string,
    chunks: AsyncIterable<Uint8Array>,
    signal?: AbortSignal,
    mustBeNew = false,
  ): Promise<Written> {
    const begun = await this.#call("POST", key, { query: { uploads: "" }, signal });
    const query = { uploadId: required(begun.text(), "UploadId") };
    const cancel = (): Promise<boolean> =>
      this.#call("DELETE", key, { query, signal: AbortSignal.timeout(CANCEL_MS) }).then(
        () => true,
        (error: StoreError) => error.code === "NoSuchUpload",
      );
    try {
      const parts: string[] = [];
      for await (const body of partsOf(chunks)) {
        const partNumber = String(parts.length + 1);
        const headers = await md5Header(body);
        const answer = await this.#call("PUT", key, {
          query: { partNumber, ...query },
          headers,
          body,
          signal,
        });
        if (answer.headers.etag === undefined) throw lacking("ETag");
        parts.push(`<Part><PartNumber>${partNumber}</PartNumber><ETag>${answer.headers.etag}</ETag></Part>`);
      }
      const body = Buffer.from(`<CompleteMultipartUpload>${parts.join("")}</CompleteMultipartUpload>`);
      const written = await this.#complete(key, { query, body, signal }, mustBeNew);
      if (written === "unsure" && !(await cancel()))
        this.#warn(`an unfinished upload of ${key} could not be removed`);
      return written;
    } catch (error) {
      if (!(await cancel()) && error instanceof StoreError)
        error.message += " (the unfinished upload could not be removed)";
      throw error;
    }
  }

  async #complete(key: string, call: Call, mustBeNew: boolean): Promise<Written> {
    const headers = { "content-type": "application/xml", ...(mustBeNew && { "if-none-match": "*" }) };
    try {
      await this.#call("POST", key, { ...call, headers });
      return "written";
    } catch (error) {
      const { code } = error as StoreError;
      if (["NoSuchUpload", "PreconditionFailed", "412"].includes(code)) return "unsure";
      if (mustBeNew && ["NotImplemented", "501"].includes(code)) return this.#complete(key, call, false);
      throw error;
    }
  }

  async #call(method: string, key: string, call: Call): Promise<Answer> {
    const { query = {}, body = new Uint8Array(0), signal } = call;
    const limits = { idleMs: this.#patience.idleMs, signal };
    const headers = {
      ...call.headers,
      "x-amz-content-sha256": (await hashOf("sha256", body)).toString("hex"),
    };
    // Read each time, so that keys in a file can be replaced without a restart.
    const settings = await readSettings(this.#env);
    const { region, ca } = settings;
    const url = objectUrl(settings, this.#name, key);
    url.search = Object.entries(query)
      .map(([name, value]) => `${name}=${encoded(value)}`)
      .join("&");
    if (!this.#hasCheckedSettings)
      for (const text of [...ignoredSettings(settings, url), ...this.#credentials.warnings(settings)])
        this.#warn(text);
    this.#hasCheckedSettings = true;
    const attempt = async (): Promise<Answer> => {
      const keys = await this.#credentials.keys(settings, limits);
      const signer = new AwsV4Signer({
        ...keys,
        method,
        url: url.href,
        headers,
        service: "s3",
        region,
        cache: this.#signingKeys,
      });
      const signed = Object.fromEntries((await signer.sign()).headers);
      return send({ ...limits, method, url, headers: signed, body, ca });
    };
    const answer = await withRetries(this.#patience, signal, attempt, this.#warn);
    this.storeTime = Date.parse(answer.headers.date ?? "");
    return answer;
  }
}

export function objectUrl(settings: AwsSettings, bucket: string, key: string): URL {
  const path = key.split("/").map(encoded).join("/");
  return new URL(bucketUrl(settings, bucket) + (path && `/${path}`));
}

/** Buckets with Object Lock require it. */
async function md5Header(body: Uint8Array): Promise<Record<string, string>> {
  return { "content-md5": (await hashOf("md5", body)).toString("base64") };
}

/** Exactly as in the signature. */
function encoded(text: string): string {
  return encodeURIComponent(text).replace(
    /[!'()*]/g,
    (sign) => `%${sign.charCodeAt(0).toString(16).toUpperCase()}`,
  );
}

async function hashOf(algorithm: string, bytes: Uint8Array): Promise<Buffer> {
  const hash = createHash(algorithm);
  for (let at = 0; at < bytes.length; at += HASH_STEP_BYTES) {
    hash.update(bytes.subarray(at, at + HASH_STEP_BYTES));
    await nextTurn();
  }
  return hash.digest();
}

/** The memory of a part is reused for the next one. */
async function* partsOf(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const part = new Uint8Array(PART_BYTES);
  let filled = 0;
  for await (let chunk of chunks) {
    while (filled + chunk.length > PART_BYTES) {
      part.set(chunk.subarray(0, PART_BYTES - filled), filled);
      chunk = chunk.subarray(PART_BYTES - filled);
      yield part;
      filled = 0;
    }
    part.set(chunk, filled);
    filled += chunk.length;
  }
  yield part.subarray(0, filled);
}
