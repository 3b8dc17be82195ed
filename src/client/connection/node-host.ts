// Gives a client the timers and sockets of Node.js.
import { connect, type Socket } from "node:net";
import { MAX_TIMER_MS } from "../../base/timer-limit.js";
import { clearTimeout, performance, setImmediate, setTimeout, type Timer } from "../../runtime/timers.js";
import { connectGrpc, type GrpcChannel } from "../../transport/sockets/grpc-channel.js";
import type { Endpoint } from "./endpoint.js";
import type { ClientHost, Dialing } from "./host.js";

export const NODE_HOST: ClientHost = {
  clock: {
    now: () => performance.now(),
    at: timerAt,
    inBackground: (at, task) => timerAt(at, task)?.unref(),
    cancel: (timer) => clearTimeout(timer as Timer | undefined),
    soon: (task) => void setImmediate(task),
  },
  random: () => Math.random(),
  dial,
};

/** A time that is further away than a timer can wait, about 25 days, never comes. */
function timerAt(at: number, task: () => void): Timer | undefined {
  const ms = Math.max(0, Math.ceil(at - performance.now()));
  return ms > MAX_TIMER_MS ? undefined : setTimeout(task, ms);
}

async function dial({ endpoint, secure, onEnd, ...options }: Dialing): Promise<GrpcChannel> {
  const { host, port, path, proxy } = endpoint;
  const proxied = proxy === null ? null : await throughProxy(proxy, endpoint, options.timeoutMs);
  const opened = path === undefined ? proxied : connect({ path });
  const socket = secure === null ? (opened ?? connect(port, host)) : secure(opened);
  const channel = await connectGrpc(socket, options);
  socket.once("close", onEnd);
  return channel;
}

async function throughProxy(proxy: URL, endpoint: Endpoint, timeoutMs: number): Promise<Socket> {
  // Loaded only here, because most clients need no proxy.
  const { connectThrough } = await import("./proxy-connection.js");
  return connectThrough(proxy, endpoint, timeoutMs);
}
