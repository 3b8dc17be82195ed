// Requests to S3, or for keys. Rules: each is limited in time and in the size of its answer, and follows no redirect.
import { request as http, type IncomingHttpHeaders, type IncomingMessage } from "node:http";
import { request as https } from "node:https";
import { clearTimeout, performance, setTimeout, sleep } from "../../../runtime/timers.js";
import { StoreError } from "./store-error.js";
import { textsOf } from "./xml.js";

const MAX_ANSWER_BYTES = 16 << 20;
/** For a server that keeps a connection alive, but never finishes. */
const MAX_REQUEST_MS = 600_000;
const MAX_PAUSE_MS = 5000;
/** No try begins later than this after the first failure. It outlasts an outage of a minute. */
const OUTAGE_MS = 90_000;
/** After so many tries, somebody may wonder why nothing happens. */
const QUIET_TRIES = 5;

export interface Patience {
  readonly tries: number;
  /** Before the second try; it doubles with each one, up to `MAX_PAUSE_MS`. */
  readonly pauseMs: number;
  /** How long a connection may be silent. */
  readonly idleMs: number;
}

export const PATIENCE: Patience = { tries: 25, pauseMs: 250, idleMs: 30_000 };

export interface Request {
  readonly method: string;
  readonly url: URL;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Uint8Array | string;
  readonly ca: string | undefined;
  readonly idleMs: number;
  readonly signal: AbortSignal | undefined;
  /** The advice for any failure, if the request is not for the store. */
  readonly wayOut?: string;
}

export interface Answer {
  readonly headers: IncomingHttpHeaders;
  readonly chunks: readonly Buffer[];
  text(): string;
}

/** With these, another try may help although the status is below 500. */
const TRANSIENT_CODES = [
  "InternalError",
  "SlowDown",
  "ServiceUnavailable",
  "RequestTimeout",
  "BadDigest",
  "XAmzContentSHA256Mismatch",
  "Throttling",
  "KMS.ThrottlingException",
  "ConditionalRequestConflict",
  "OperationAborted",
  "IDPCommunicationError",
];

const WAYS_OUT: readonly (readonly [RegExp, string])[] = [
  [/ KMS\./, "check that the bucket's KMS key is enabled, and allows kms:GenerateDataKey and kms:Decrypt"],
  [/InvalidObjectState/, "the object is archived, so restore it in the store first"],
  [/NoSuchBucket/, "create the bucket, or correct its name"],
  [/NoSuchKey/, "there is no backup with this name or under this prefix, so correct the URL"],
  [/InvalidAccessKeyId|SignatureDoesNotMatch/, "check the access key and its secret"],
  [/Token/, "renew the token"],
  [/RequestTimeTooSkewed/, "set the clock of this machine"],
  [/^3|AuthorizationHeaderMalformed/, "set AWS_REGION to the region of the bucket"],
  [/^403/, "check the credentials and their permissions"],
  [/^412/, "the object was replaced while it was read, so try again"],
];

/** Such as `NoSuchKey` or `KMS.DisabledException`. Anything else could be a credential that the server repeats. */
const ERROR_CODE = /^(?=.*[a-z])[A-Z][A-Za-z\d]{1,50}(\.[A-Z][A-Za-z\d]{1,50}){0,2}$/;

export async function withRetries<T>(
  { tries, pauseMs }: Patience,
  signal: AbortSignal | undefined,
  attempt: () => Promise<T>,
  warn: (text: string) => void,
): Promise<T> {
  let end: number | undefined;
  for (let tried = 1; ; tried += 1) {
    try {
      return await attempt();
    } catch (error) {
      end ??= performance.now() + OUTAGE_MS;
      const isOver = tried === tries || performance.now() > end;
      if (!(error instanceof StoreError && error.isTransient) || isOver) throw error;
      if (tried === QUIET_TRIES) warn(`${error.message} (trying again for up to ${OUTAGE_MS / 1000} s)`);
    }
    await sleep(Math.min(pauseMs * 2 ** (tried - 1), MAX_PAUSE_MS), signal);
  }
}

/** One try. Rejects with `StoreError`, or with the reason of the signal. */
export async function send(request: Request): Promise<Answer> {
  const { method, url, signal } = request;
  const { status, ...answer } = await exchange(request).catch((error: NodeJS.ErrnoException) => {
    signal?.throwIfAborted();
    const cause = error.code ?? error.message;
    const isOfCertificate = /CERT|SIGNATURE/.test(cause);
    const wayOut = isOfCertificate
      ? "check its certificate, or set AWS_CA_BUNDLE to a file with its CA"
      : (request.wayOut ?? "check the network, the store and AWS_ENDPOINT_URL");
    throw new StoreError(`no answer from ${url.origin} (${cause}); ${wayOut}`, cause, !isOfCertificate);
  });
  // S3 sends the status 200 before it joins the parts of an upload, which can still fail.
  if (status < 300 && !(method === "POST" && /<Error[ >]/.test(answer.text()))) return answer;
  const code = textsOf(answer.text(), "Code").find((text) => ERROR_CODE.test(text)) ?? "";
  const what = `${status} ${code}`.trim();
  const wayOut =
    request.wayOut ??
    WAYS_OUT.find(([pattern]) => pattern.test(what))?.[1] ??
    "check the store and AWS_ENDPOINT_URL";
  const isTransient =
    (status >= 500 && status !== 501) || status === 408 || status === 429 || TRANSIENT_CODES.includes(code);
  throw new StoreError(
    `${url.origin} answered ${method} with ${what}; ${wayOut}`,
    code || String(status),
    isTransient,
  );
}

/** The text of an element without which the answer is not one of S3 or STS, or is incomplete. */
export function required(xml: string, name: string): string {
  const text = textsOf(xml, name)[0]?.trim();
  if (!text) throw lacking(name);
  return text;
}

export function lacking(name: string): StoreError {
  return new StoreError(
    `the answer has no valid ${name}; check that AWS_ENDPOINT_URL leads to the S3 API of the store`,
    "BadAnswer",
  );
}

async function exchange(request: Request): Promise<Answer & { status: number }> {
  const { url, body, idleMs, method, headers, ca, signal } = request;
  const options = { method, headers, ca, signal };
  const outgoing = (url.protocol === "https:" ? https : http)(url, { ...options, timeout: idleMs });
  const giveUp = (): void => void outgoing.destroy(new Error("timed out"));
  const timer = setTimeout(giveUp, MAX_REQUEST_MS);
  try {
    const incoming = await new Promise<IncomingMessage>((resolve, reject) => {
      outgoing.on("response", resolve).on("error", reject).on("timeout", giveUp).end(body);
    });
    const chunks: Buffer[] = [];
    let bytes = 0;
    for await (const chunk of incoming as AsyncIterable<Buffer>) {
      bytes += chunk.length;
      if (bytes > MAX_ANSWER_BYTES) throw new Error("it sends too much");
      chunks.push(chunk);
    }
    const text = (): string => Buffer.concat(chunks).toString();
    return { status: incoming.statusCode!, headers: incoming.headers, chunks, text };
  } finally {
    clearTimeout(timer);
    // A server may refuse a body without reading it.
    if (!outgoing.writableFinished) outgoing.destroy();
  }
}
