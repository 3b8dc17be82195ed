// Requests to S3 or STS. Rules: each is limited in time and in the size of its answer, and no redirect is followed.
import { request as http, type IncomingHttpHeaders, type IncomingMessage } from "node:http";
import { request as https } from "node:https";
import { setTimeout as sleep } from "node:timers/promises";
import { StoreError } from "./store-error.js";
import { textsOf } from "./xml.js";

const MAX_ANSWER_BYTES = 16 << 20;
/** For a server that keeps a connection alive, but never finishes. */
const MAX_REQUEST_MS = 600_000;

export interface Patience {
  readonly tries: number;
  /** Before the second try; it doubles with each one. */
  readonly pauseMs: number;
  /** How long a connection may be silent. */
  readonly idleMs: number;
}

export const PATIENCE: Patience = { tries: 5, pauseMs: 250, idleMs: 30_000 };

export interface Request {
  readonly method: string;
  readonly url: URL;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Uint8Array | string;
  readonly ca: string | undefined;
  readonly idleMs: number;
  readonly signal: AbortSignal | undefined;
}

export interface Answer {
  readonly headers: IncomingHttpHeaders;
  readonly chunks: readonly Buffer[];
  text(): string;
}

/** With these, another try may help although the status is below 500. */
const TRANSIENT =
  /^(InternalError|SlowDown|ServiceUnavailable|RequestTimeout|BadDigest|XAmzContentSHA256Mismatch|Throttling|IDPCommunicationError)$/;

const WAYS_OUT: readonly (readonly [RegExp, string])[] = [
  [/NoSuchBucket/, "create the bucket, or correct its name"],
  [/NoSuchKey/, "there is no backup with this name or under this prefix, so correct the URL"],
  [/InvalidAccessKeyId|SignatureDoesNotMatch/, "check the access key and its secret"],
  [/Token/, "renew the token"],
  [/RequestTimeTooSkewed/, "set the clock of this machine"],
  [/^3|AuthorizationHeaderMalformed/, "set AWS_REGION to the region of the bucket"],
  [/^403/, "check the credentials and their permissions"],
  [/^412/, "the object was replaced while it was read, so try again"],
];

export async function withRetries<T>(
  { tries, pauseMs }: Patience,
  signal: AbortSignal | undefined,
  attempt: () => Promise<T>,
): Promise<T> {
  for (let tried = 1; ; tried += 1) {
    try {
      return await attempt();
    } catch (error) {
      if (!(error instanceof StoreError && error.isTransient) || tried === tries) throw error;
    }
    await sleep(pauseMs * 2 ** (tried - 1), undefined, { signal });
  }
}

/** One try. Rejects with `StoreError`, or with the reason of the signal. */
export async function send(request: Request): Promise<Answer> {
  const { method, url, signal } = request;
  const { status, ...answer } = await exchange(request).catch((error: NodeJS.ErrnoException) => {
    signal?.throwIfAborted();
    const cause = error.code ?? error.message;
    const wayOut = /CERT|SIGNATURE/.test(cause)
      ? "check its certificate, or set AWS_CA_BUNDLE to a file with its CA"
      : "check the network, the store and AWS_ENDPOINT_URL";
    throw new StoreError(`no answer from ${url.origin} (${cause}); ${wayOut}`, cause, true);
  });
  // S3 sends the status 200 before it joins the parts of an upload, which can still fail.
  if (status < 300 && !(method === "POST" && /<Error[ >]/.test(answer.text()))) return answer;
  const code = textsOf(answer.text(), "Code").find((text) => /^[A-Z][a-zA-Z256]{1,50}$/.test(text)) ?? "";
  const what = `${status} ${code}`.trim();
  const wayOut =
    WAYS_OUT.find(([pattern]) => pattern.test(what))?.[1] ?? "check the store and AWS_ENDPOINT_URL";
  const isTransient = status >= 500 || status === 408 || status === 429 || TRANSIENT.test(code);
  throw new StoreError(`${url.origin} answered ${method} with ${what}; ${wayOut}`, code, isTransient);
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

async function exchange({ url, body, idleMs, ...options }: Request): Promise<Answer & { status: number }> {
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
