// The client's transport over HTTP. Idle sockets do not keep the process alive.

import { Agent } from "node:http";
import { Agent as SecureAgent } from "node:https";
import type { Duplex } from "node:stream";
import { NodeClock, randomHex } from "../../library/for-products/files.js";
import { sendRequest } from "../../library/for-products/http.js";
import { DRAINING_HEADER, MAX_STREAMS_HEADER } from "../../sql/hrana/extensions.js";
import type { Transport } from "./transport.js";

const CONNECT_MS = 10_000;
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
  const secure = droppingDismissed(new SecureAgent({ ...AGENT_OPTIONS, ca }));
  return {
    clock: new NodeClock(),
    randomHex,
    async send({ url, path, token, body, signal }) {
      const response = await sendRequest(new URL(url + path), {
        ...(body === undefined ? { method: "GET" } : { method: "POST", body }),
        headers: { authorization: `Bearer ${token}`, "content-type": "application/json" },
        agent: url.startsWith("https:") ? secure : plain,
        signal,
        connectMs: CONNECT_MS,
      });
      return {
        status: response.statusCode!,
        isDraining: DRAINING_HEADER in response.headers,
        maxStreams: Number(response.headers[MAX_STREAMS_HEADER]) || undefined,
        pieces: response.setEncoding("utf8"),
      };
    },
    close() {
      plain.destroy();
      secure.destroy();
    },
  };
}
