// An HTTP proxy in front of the store, which mistreats the requests that a test picks.
import { once } from "node:events";
import { createServer, type IncomingMessage, request, type ServerResponse } from "node:http";
import { buffer } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { freePort } from "../../support/free-port.js";

/** With `cut` and `flip`, the store has done the work, and its answer is cut off or changed. */
export type Fault = "503" | "drop" | "hang" | "delay" | "cut" | "flip" | undefined;

export interface FaultyProxy {
  readonly url: string;
  /** `line` has the method, the path and the range. */
  faultOf(line: string): Fault | Promise<Fault>;
  close(): void;
}

export async function startProxy(target: string): Promise<FaultyProxy> {
  const pass = async (incoming: IncomingMessage, response: ServerResponse): Promise<unknown> => {
    const { method, url: path, headers } = incoming;
    const fault = await proxy.faultOf(`${method} ${path} ${headers.range ?? ""}`);
    if (fault === "hang") return null;
    if (fault === "drop") return response.destroy();
    if (fault === "503") return response.writeHead(503).end("<Error><Code>SlowDown</Code></Error>");
    if (fault === "delay") await sleep(100);
    const sent = await buffer(incoming);
    const [answer] = await once(request(target, { method, path, headers }).end(sent), "response");
    const body = await buffer(answer);
    if (fault === "flip") body[body.length >> 1]! ^= 1;
    response.writeHead(answer.statusCode, answer.headers);
    if (fault !== "cut") return response.end(body);
    return body.length === 0
      ? response.destroy()
      : response.write(body.subarray(0, body.length >> 1), () => response.destroy());
  };
  const server = createServer((incoming, response) => {
    pass(incoming, response).catch((error) => response.destroy(error));
  });
  const port = await freePort();
  await once(server.listen(port, "127.0.0.1"), "listening");
  const proxy: FaultyProxy = {
    url: `http://127.0.0.1:${port}`,
    faultOf: () => undefined,
    close: () => server.close().closeAllConnections(),
  };
  return proxy;
}
