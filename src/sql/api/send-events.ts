// Sends server-sent events as fast as their client reads them.
import { once } from "node:events";
import type { ServerResponse } from "node:http";
import { closedRefusal, type HttpAnswer, refusal } from "../hrana/service.js";
import { sqlErrorOf } from "../queries/replica-errors.js";

/** The last header keeps nginx from holding events back. */
const HEADERS = {
  "content-type": "text/event-stream",
  "cache-control": "no-store",
  connection: "close",
  "x-accel-buffering": "no",
};

/** For the error with which a watch has ended. Throws one again that is not expected. */
export function refusalOfWatch(error: unknown): HttpAnswer {
  if (error instanceof TypeError) return refusal(400, "NO_SUCH_TABLE", error.message);
  const { code, message } = sqlErrorOf(error);
  return refusal(503, code, message);
}

/** Resolves with a refusal if there is no first event, and otherwise with null when they have ended. */
export async function sendEvents(
  events: AsyncIterable<string>,
  response: ServerResponse,
  signal: AbortSignal,
): Promise<HttpAnswer | null> {
  let ending = closedRefusal();
  try {
    for await (const text of events) {
      if (!response.headersSent) response.writeHead(200, HEADERS);
      if (!response.write(text)) await once(response, "drain", { signal });
    }
  } catch (error) {
    if (!signal.aborted) ending = refusalOfWatch(error);
  }
  if (!response.headersSent) return ending;
  response.end(`event: end\ndata: ${ending.body}\n\n`);
  return null;
}
