// As much of S3 as small backups need, on loopback. A test decides when each request is served, and how badly.
import { once } from "node:events";
import { createServer, type IncomingMessage } from "node:http";
import { buffer } from "node:stream/consumers";
import { freePort } from "./free-port.js";

export interface MockBucket {
  /** The variables that lead there. */
  readonly env: Readonly<Record<string, string>>;
  readonly objects: Map<string, Buffer>;
  /** Is awaited before a request has its effect, and again before it is answered. */
  pause(): Promise<void>;
  /** Is asked for each request. `lost`: it has its effect, but is answered with an error. */
  trouble(action: Action): "down" | "denied" | "damaged" | "lost" | undefined;
  close(): void;
}

export type Action = "complete" | "delete" | "other";
type Reply = readonly [status: number, body: string | Buffer];

const refusal = (status: number, code: string): Reply => [status, `<Error><Code>${code}</Code></Error>`];

function listing(all: readonly string[], query: URLSearchParams): string {
  const prefix = query.get("prefix")!;
  const after = query.get("continuation-token") ?? query.get("start-after") ?? "";
  const keys = all.filter((key) => key > after && key.startsWith(prefix)).sort();
  const page = keys.slice(0, 1000);
  const next =
    keys.length > page.length ? `<NextContinuationToken>${page.at(-1)}</NextContinuationToken>` : "";
  return `<IsTruncated>${next !== ""}</IsTruncated>${next}${page.map((key) => `<Key>${key}</Key>`).join("")}`;
}

export async function startMockBucket(): Promise<MockBucket> {
  const objects = new Map<string, Buffer>();
  const uploads = new Map<string, Buffer>();
  let lastUpload = 0;

  const perform = (
    { method, headers }: IncomingMessage,
    url: URL,
    body: Buffer,
    isDamaged: boolean,
  ): Reply => {
    const key = decodeURIComponent(url.pathname).split("/").slice(2).join("/");
    const upload = url.searchParams.get("uploadId");
    if (key === "") return [200, listing([...objects.keys()], url.searchParams)];
    if (url.searchParams.has("uploads")) return [200, `<UploadId>${++lastUpload}</UploadId>`];
    if (method === "GET") return objects.has(key) ? [200, objects.get(key)!] : refusal(404, "NoSuchKey");
    const kept = upload === null ? objects : uploads;
    if (method === "PUT") kept.set(upload ?? key, body);
    if (method === "DELETE") kept.delete(upload ?? key);
    if (method !== "POST") return [200, ""];
    const content = uploads.get(upload!);
    if (content === undefined) return refusal(404, "NoSuchUpload");
    if (headers["if-none-match"] === "*" && objects.has(key)) return refusal(412, "PreconditionFailed");
    uploads.delete(upload!);
    objects.set(key, isDamaged ? Buffer.concat([content, Buffer.from(" damaged")]) : content);
    return [200, ""];
  };

  const reply = async (request: IncomingMessage): Promise<Reply> => {
    const url = new URL(request.url!, "http://store");
    const body = await buffer(request);
    await bucket.pause();
    const isOfUpload = url.searchParams.has("uploadId");
    let action: Action = "other";
    if (request.method === "POST" && isOfUpload) action = "complete";
    if (request.method === "DELETE" && !isOfUpload) action = "delete";
    const trouble = bucket.trouble(action);
    if (trouble === "down") return refusal(503, "SlowDown");
    if (trouble === "denied") return refusal(403, "AccessDenied");
    const answer = perform(request, url, body, trouble === "damaged");
    await bucket.pause();
    return trouble === "lost" ? refusal(500, "InternalError") : answer;
  };

  const server = createServer(async (request, response) => {
    const [status, body] = await reply(request);
    // Node.js would take the header from the real clock, which a test may have replaced.
    const headers = {
      etag: '"1"',
      date: new Date().toUTCString(),
      "content-length": Buffer.byteLength(body),
    };
    response.writeHead(status, headers).end(body);
  });
  const port = await freePort();
  await once(server.listen(port, "127.0.0.1"), "listening");
  const bucket: MockBucket = {
    env: {
      AWS_ENDPOINT_URL: `http://127.0.0.1:${port}`,
      AWS_ACCESS_KEY_ID: "made-up",
      AWS_SECRET_ACCESS_KEY: "made-up",
    },
    objects,
    pause: async () => {},
    trouble: () => undefined,
    close: () => server.close().closeAllConnections(),
  };
  return bucket;
}
