// The client's transport over HTTP. Idle sockets do not keep the process alive.

import { Agent, type IncomingMessage } from "node:http";
import { Agent as SecureAgent } from "node:https";
import type { Duplex } from "node:stream";
import { createSecureContext } from "node:tls";
import { NodeClock, randomHex } from "../../library/for-products/files.js";
import { NotSent, sendRequest } from "../../library/for-products/http.js";
import { DRAINING_HEADER, MAX_STREAMS_HEADER } from "../../sql/hrana/extensions.js";
import { CallQueue } from "./call-queue.js";
import type { Exchange, Transport } from "./transport.js";

const CONNECT_MS = 10_000;
/** A thousand TLS handshakes at once would all time out on a slow machine, and then begin again. */
const MAX_CONNECTING = 16;
/** A port may close an idle socket after five seconds, and a write that crossed that would have an unknown outcome. */
const AGENT_OPTIONS = { keepAlive: true, timeout: 3000 };

/**
 * A full port sends a notice on an idle socket, and closes it. Node.js would drop the notice, and might send a request
 * on that socket before it sees the end.
 */
function droppingDismissed(agent: Agent): Agent {
  const { keepSocketAlive, reuseSocket } = agent;
  function drop(this: Duplex): void {
    this.destroy();
    // An agent skips only the oldest destroyed sockets by itself.
    this.emit("agentRemove");
  }
  agent.keepSocketAlive = (socket) => keepSocketAlive.call(agent, socket.on("data", drop));
  agent.reuseSocket = (socket, request) => reuseSocket.call(agent, socket.off("data", drop), request);
  return agent;
}

export function nodeTransport(ca: Buffer | undefined): Transport {
  const plain = droppingDismissed(new Agent(AGENT_OPTIONS));
  // Otherwise each connection would parse the certificates again.
  const trust = ca && { secureContext: createSecureContext({ ca }) };
  const secure = droppingDismissed(new SecureAgent({ ...AGENT_OPTIONS, ...trust }));
  const connecting = new Map<string, CallQueue>();
  const sendNow = (
    { url, path, token, body, signal }: Exchange,
    onConnected?: () => void,
  ): Promise<IncomingMessage> =>
    sendRequest(new URL(url + path), {
      ...(body === undefined ? { method: "GET" } : { method: "POST", body }),
      headers: { authorization: `Bearer ${token}`, "content-type": "application/json" },
      agent: url.startsWith("https:") ? secure : plain,
      signal,
      connectMs: CONNECT_MS,
      onConnected,
    });
  let isClosed = false;
  const sendInTurn = (exchange: Exchange): Promise<IncomingMessage> => {
    const { url, signal } = exchange;
    if (!connecting.has(url)) connecting.set(url, new CallQueue(MAX_CONNECTING));
    return new Promise((resolve, reject) => {
      const untilConnected = (): Promise<void> =>
        isClosed || signal.aborted
          ? Promise.reject(new NotSent("the request was given up before it was sent"))
          : new Promise((leave) => void sendNow(exchange, leave).then(resolve, reject).finally(leave));
      connecting.get(url)!.run(untilConnected, signal).catch(reject);
    });
  };
  return {
    clock: new NodeClock(),
    randomHex,
    async send(exchange) {
      const response = await (exchange.mayWait ? sendInTurn(exchange) : sendNow(exchange));
      return {
        status: response.statusCode!,
        isDraining: DRAINING_HEADER in response.headers,
        maxStreams: Number(response.headers[MAX_STREAMS_HEADER]) || undefined,
        pieces: response.setEncoding("utf8"),
      };
    },
    close() {
      isClosed = true;
      plain.destroy();
      secure.destroy();
    },
  };
}
