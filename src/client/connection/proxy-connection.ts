// Connections through a proxy.
import { request } from "node:http";
import type { Socket } from "node:net";
import { type HostPort, hostPortText } from "../../base/host-port.js";

/** Connects to `target` through the proxy. Rejects with an `Error` that gives the reason. */
export function connectThrough(proxy: URL, { host, port }: HostPort, timeoutMs: number): Promise<Socket> {
  const { username, password } = proxy;
  const credentials = Buffer.from(`${decodeURIComponent(username)}:${decodeURIComponent(password)}`);
  const headers = username === "" ? {} : { "proxy-authorization": `Basic ${credentials.toString("base64")}` };
  return new Promise((resolve, reject) => {
    const asked = request({
      method: "CONNECT",
      host: proxy.hostname.replace(/^\[|\]$/g, ""),
      port: proxy.port || 80,
      path: hostPortText({ host, port }),
      headers,
      timeout: timeoutMs,
      agent: false,
    });
    asked.once("connect", ({ statusCode }, socket: Socket, first: Buffer) => {
      if (statusCode === 200) {
        socket.unshift(first);
        resolve(socket);
        return;
      }
      socket.destroy();
      reject(new Error(`the proxy ${proxy.host} refused the connection with status ${statusCode}`));
    });
    asked.once("response", ({ statusCode }) => {
      asked.destroy();
      reject(new Error(`the proxy ${proxy.host} answered with status ${statusCode}`));
    });
    asked.once("timeout", () => asked.destroy(new Error(`the proxy ${proxy.host} did not answer`)));
    asked.once("error", reject);
    asked.end();
  });
}
