// The addresses of servers, as users write them.
import { type HostPort, parseHostPort, parseSocketUrl } from "../../base/host-port.js";
import { InvalidArgument } from "../api/errors.js";
import { proxyFor } from "./proxy.js";

export interface Endpoint extends HostPort {
  /** As the user wrote it. */
  readonly text: string;
  /** `HOST:PORT`. */
  readonly authority: string;
  readonly proxy: URL | null;
  readonly isSecure: boolean;
  /** Of a Unix socket. As in etcd, its file name is the host for which a certificate must be valid. */
  readonly path?: string;
}

/** `usesTls` applies to endpoints without a scheme. Throws `InvalidArgument`. */
export function parseEndpoint(text: string, usesTls: boolean): Endpoint {
  const socket = parseSocketUrl(text);
  if (socket !== null) {
    const host = socket.path.replace(/^.*\/|:\d+$/g, "");
    return { ...socket, host, port: 0, text, authority: "localhost", proxy: null };
  }
  const [, givenScheme, rest] = /^(?:([a-z]+):\/\/)?([^/]+)\/*$/i.exec(text) ?? [];
  const scheme = givenScheme?.toLowerCase();
  if (/\s/.test(text)) {
    throw new InvalidArgument(`endpoint "${text}" contains a space; separate endpoints with commas`);
  }
  // As in etcdctl, an endpoint without a host means this machine.
  const authority = rest?.startsWith(":") ? `localhost${rest}` : (rest ?? "");
  const target = parseHostPort(authority);
  if (target === null || !["http", "https", undefined].includes(scheme)) {
    throw new InvalidArgument(
      `endpoint ${text || '""'} is not a valid address; use host:port, http://host:port or https://host:port`,
    );
  }
  const isSecure = scheme === undefined ? usesTls : scheme === "https";
  return { ...target, text, authority, proxy: proxyFor(target, process.env), isSecure };
}
