// Gives the replacement of a lost disk its settings, files and sockets, and applies its outcome to the plan.

import { hostPortText } from "../../../base/host-port.js";
import { directoryAt } from "../../../library/node/directory/set-aside.js";
import { askOverTcp, certificateSilence } from "../../../library/node/network/ask-members.js";
import { NODE_PLATFORM } from "../../../library/node/platform.js";
import type { Place, Rejoining } from "../../../server/member/disk-replacement.js";
import type { ReplacementHost } from "../../../server/member/host.js";
import { openTls } from "../../daemon/open-tls.js";
import type { ServePlan } from "./serve-plan.js";

export function placeOf(plan: ServePlan): Place {
  const { peerUrl, peerUrls } = plan.members[plan.replica - 1]!;
  return {
    peerUrl: peerUrl.text,
    address: hostPortText(peerUrl),
    own: peerUrls.map(hostPortText),
    others: joinAddresses(plan),
    joins: plan.isExisting,
    discovers: plan.discover !== undefined,
  };
}

/** The plan for the next start. */
export function planAfter(plan: ServePlan, rejoining: Rejoining | null): ServePlan {
  if (rejoining === null) return plan;
  const joining = { ...plan, isExisting: true, joinAt: rejoining.addresses };
  return rejoining.wasOusted ? { ...joining, keepsUrl: false } : joining;
}

/** Where this member can ask for an id. */
export function joinAddresses({ replica, members, joinAt = [] }: ServePlan): string[] {
  const own = members[replica - 1]!.peerUrls.map(hostPortText);
  const all = new Set([...members.flatMap(({ peerUrls }) => peerUrls.map(hostPortText)), ...joinAt]);
  return [...all].filter((address) => !own.includes(address));
}

export function replacementHostOf(plan: ServePlan): ReplacementHost {
  return {
    clock: NODE_PLATFORM.clock,
    directory: directoryAt(plan.dataDir),
    openAsking: async () => {
      const { peers } = await openTls({ ...plan.tls, clients: null }, { info() {}, warn() {} });
      const ask = askOverTcp(peers);
      return (address, inquiry, signal) => ask(address, inquiry, signal).catch(certificateSilence);
    },
  };
}
