// `--discovery-srv` of the client commands: finds the endpoints in the SRV records of a domain, under etcd's names.
import { Resolver } from "node:dns/promises";
import { hostPortText } from "../../../base/host-port.js";
import { CommandFailed } from "../../failures.js";

/** The name exists without such records, or not at all. */
const ABSENT: readonly unknown[] = ["ENODATA", "ENOTFOUND"];
const TRY_MS = 2_000;

export interface Discovery {
  readonly domain: string;
  /** Tells clusters in one domain apart; may be empty. */
  readonly name: string;
  /** Whether records for endpoints without TLS count. */
  readonly allowsPlain: boolean;
}

/** Those with TLS come first, each kind by priority. Rejects with `CommandFailed` if there are none. */
export async function discoverEndpoints({ domain, name, allowsPlain }: Discovery): Promise<string[]> {
  const resolver = new Resolver({ timeout: TRY_MS, tries: 2 });
  const services = [["https", "_etcd-client-ssl"], ...(allowsPlain ? [["http", "_etcd-client"]] : [])];
  const records = services.map(([, service]) => `${service}${name && `-${name}`}._tcp.${domain}`);
  const answers = await Promise.allSettled(records.map(async (record) => resolver.resolveSrv(record)));
  const endpoints = answers.flatMap((answer, i) =>
    (answer.status === "fulfilled" ? answer.value : [])
      // The target "." means that the service is not offered.
      .filter((target) => target.name !== "" && target.name !== ".")
      .sort((a, b) => a.priority - b.priority || b.weight - a.weight)
      .map(({ name: host, port }) => `${services[i]![0]}://${hostPortText({ host, port })}`),
  );
  if (endpoints.length > 0) return endpoints;
  const codes = answers.flatMap((answer) => (answer.status === "rejected" ? answer.reason.code : []));
  const fault = codes.find((code) => !ABSENT.includes(code));
  throw new CommandFailed(
    fault === undefined
      ? `--discovery-srv: there are no SRV records for ${records.join(" or ")}; give the domain's full name, or use --endpoints`
      : `--discovery-srv: cannot look up ${records.join(" or ")} (${fault}); check the domain and the name servers, or use --endpoints`,
  );
}
