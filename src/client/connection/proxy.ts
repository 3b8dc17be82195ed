// Proxies. As in etcd's own clients, https_proxy names the proxy, and connections to this machine use none.
import { BlockList, isIP } from "node:net";
import type { HostPort } from "../../base/host-port.js";
import { InvalidArgument } from "../api/errors.js";

export type Environment = Record<string, string | undefined>;

const THIS_MACHINE = /^(?:localhost|127(?:\.\d+){3}|::1)$/i;

/** Returns null if no proxy is needed. Throws `InvalidArgument` if the proxy's URL is not valid. */
export function proxyFor({ host }: HostPort, environment: Environment): URL | null {
  const { grpc_proxy, https_proxy, HTTPS_PROXY, no_grpc_proxy, no_proxy, NO_PROXY } = environment;
  const proxy = grpc_proxy || https_proxy || HTTPS_PROXY;
  const exceptions = (no_grpc_proxy || no_proxy || NO_PROXY || "").split(",").map((text) => text.trim());
  if (!proxy || THIS_MACHINE.test(host) || exceptions.some((exception) => covers(exception, host)))
    return null;
  const url = /^\w+:\/\//.test(proxy) ? proxy : `http://${proxy}`;
  if (!URL.canParse(url))
    throw new InvalidArgument(`the proxy "${proxy}" is not a valid URL; use http://host:port`);
  return new URL(url);
}

/** `exception` is `*`, a domain (which includes its subdomains), an address, or a network such as `10.0.0.0/8`. */
function covers(exception: string, host: string): boolean {
  if (exception === "") return false;
  if (exception === "*") return true;
  const [network, bits] = exception.split("/");
  if (bits === undefined || isIP(network!) === 0 || isIP(host) !== isIP(network!)) {
    const name = exception.replace(/^\./, "").toLowerCase();
    return host.toLowerCase() === name || host.toLowerCase().endsWith(`.${name}`);
  }
  const kind = isIP(host) === 4 ? "ipv4" : "ipv6";
  if (!/^\d+$/.test(bits) || Number(bits) > (kind === "ipv4" ? 32 : 128)) return false;
  const list = new BlockList();
  list.addSubnet(network!, Number(bits), kind);
  return list.check(host, kind);
}
