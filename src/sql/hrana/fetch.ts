// The database as a function from `Request` to `Response`, for clients in this process.
import type { DatabaseFetch } from "./fetch-type.js";
import { errorIn } from "./responses.js";
import type { HranaService, HttpAnswer } from "./service.js";

/** Prisma tells these apart by SQLite's number, for which the protocol has no field. */
const THROWN_FOR_PRISMA = ["SQLITE_CONSTRAINT", "SQLITE_BUSY"];

export function fetchOf(service: Pick<HranaService, "answer">): DatabaseFetch {
  return async (input, init) => responseOf(await answerTo(service, input, init));
}

/** The client passes on what its `fetch` throws, and gives up the stream. */
export function prismaFetchOf(service: Pick<HranaService, "answer" | "closeStream">): DatabaseFetch {
  return async (input, init) => {
    const answer = await answerTo(service, input, init);
    const error = answer.pipeline?.results.map(errorIn).find(Boolean);
    if (error === undefined || !THROWN_FOR_PRISMA.includes(error.code)) return responseOf(answer);
    service.closeStream(answer.pipeline!.baton);
    throw error;
  };
}

async function answerTo(
  service: Pick<HranaService, "answer">,
  ...[input, init]: Parameters<DatabaseFetch>
): Promise<HttpAnswer> {
  // Older clients have a class `Request` of their own.
  const request =
    typeof input === "string" || input instanceof URL || init !== undefined
      ? new Request(input, init)
      : input;
  const answer = await service.answer(
    request.method,
    pathOf(request.url),
    await request.text(),
    request.signal,
    true,
  );
  // The answer now belongs to the program, which may never read it.
  answer.large?.rows.disown();
  if (request.signal?.aborted) throw request.signal.reason;
  return answer;
}

/** A client sends all its requests to the same URL. */
let lastUrl = { href: "", path: "" };

function pathOf(href: string): string {
  if (href !== lastUrl.href) lastUrl = { href, path: new URL(href).pathname };
  return lastUrl.path;
}

/** Servers such as Hono's replace the class, and read its private state, so neither keep nor extend it. */
function responseOf({ status, body, large }: HttpAnswer): Response {
  return new Response(large === undefined ? body : streamOf(large), {
    status,
    headers: { "content-type": "application/json" },
  });
}

function streamOf({ pieces, rows }: NonNullable<HttpAnswer["large"]>): ReadableStream<Uint8Array> {
  return new ReadableStream({
    pull(controller) {
      const { done, value } = pieces.next();
      if (!done) return controller.enqueue(Buffer.from(value));
      rows.free();
      controller.close();
    },
    cancel: () => rows.free(),
  });
}
