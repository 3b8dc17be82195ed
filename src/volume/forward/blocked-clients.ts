// The alarm for clients whose addresses a firewall blocks on loopback (M17). It tries such an address again from time
// to time, so that the alarm ends with its cause even if no further client comes.
import { isIP } from "node:net";
import type { Timers } from "../../base/clock.js";
import { hostPortText } from "../../base/host-port.js";
import { sleep } from "../../base/wait.js";
import type { Blocked } from "./target.js";

const RECHECK_MS = 3000;

export class BlockedClients {
  readonly #clock: Timers;
  readonly #isStillBlocked: (blocked: Blocked) => Promise<boolean>;
  /** The first client of each target. One rule admits all of them, and a text that changes would be a new alarm. */
  readonly #byTarget = new Map<string, Blocked>();

  constructor(clock: Timers, isStillBlocked: (blocked: Blocked) => Promise<boolean>) {
    this.#clock = clock;
    this.#isStillBlocked = isStillBlocked;
  }

  /** It names one target at a time. */
  get alarm(): string | null {
    const [blocked] = this.#byTarget.values();
    return blocked === undefined ? null : alarmFor(blocked);
  }

  /** Resolves when the alarm no longer needs this client. */
  async watch(blocked: Blocked): Promise<void> {
    const target = hostPortText(blocked.target);
    if (this.#byTarget.has(target)) return;
    this.#byTarget.set(target, blocked);
    do await sleep(this.#clock, RECHECK_MS);
    while (await this.#isStillBlocked(blocked));
    this.#byTarget.delete(target);
  }
}

/** Only processes of this machine can send on `lo`, so the rules open nothing to the network. */
function alarmFor({ clientHost, target }: Blocked): string {
  const { host, port } = target;
  const isIpv6 = isIP(host) === 6;
  const iptables = `${isIpv6 ? "ip6tables" : "iptables"} -I INPUT -i lo -d ${host} -p tcp --dport ${port} -j ACCEPT`;
  const nftables = `iif lo ${isIpv6 ? "ip6" : "ip"} daddr ${host} tcp dport ${port} accept`;
  return (
    `clients such as ${clientHost} are reset, because they cannot reach ${hostPortText(target)} from their own addresses, ` +
    "which a firewall, such as a VPN's, probably blocks on the interface lo: " +
    `on every machine, run "${iptables}", or with nftables put "${nftables}" first in the chain that blocks them`
  );
}
