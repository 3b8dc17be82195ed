// Reads and writes addresses of the form `host:port`, with IPv6 addresses in brackets. No other code does this.

export interface HostPort {
  /** Without the brackets of IPv6 addresses. */
  readonly host: string;
  readonly port: number;
}

export interface ListenPlace extends HostPort {
  /** Of a Unix socket. Host and port then mean nothing. */
  readonly path?: string | undefined;
  /** Whether 0.0.0.0 includes IPv6, as in Go. In Node.js it does not. */
  readonly isDualStack?: boolean | undefined;
}

const FORM = /^(?:\[([\da-f.]*:[\da-f:.]*(?:%[\w.-]+)?)\]|([^\s/:;?#@[\]]+)):(\d{1,5})$/i;
const MAX_PORT = 65_535;

/** Returns null if the text does not have that form. */
export function parseHostPort(text: string): HostPort | null {
  const [, ipv6, name, digits] = FORM.exec(text) ?? [];
  const host = ipv6 ?? name;
  const port = Number(digits);
  return host === undefined || port > MAX_PORT ? null : { host, port };
}

export function hostPortText({ host, port }: HostPort): string {
  return host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
}

/** The other side of a socket, for messages. A port for both families reports 10.0.0.1 as ::ffff:10.0.0.1. */
export function plainAddress(remoteAddress: string | undefined): string {
  return remoteAddress?.replace(/^::ffff:(?=.*\.)/, "") ?? "an unknown address";
}

/** Reads `unix://path`, or `unixs://path` for TLS; the slashes are optional. Returns null for anything else. */
export function parseSocketUrl(text: string): { readonly path: string; readonly isSecure: boolean } | null {
  // unix:2379 is a host and a port.
  const [, secure, path] = /^unix(s?):(?:\/\/|(?!\/\/|\d+\/*$))(.+)$/i.exec(text) ?? [];
  return path === undefined ? null : { path, isSecure: secure !== "" };
}

/** Whether only this machine can connect to the address. */
export function isLoopback({ host }: Pick<HostPort, "host">): boolean {
  return host === "localhost" || host === "::1" || /^127(?:\.\d+){3}$/.test(host);
}
