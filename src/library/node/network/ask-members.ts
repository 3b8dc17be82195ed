// Asks members of a cluster, at their peer ports, which place they have reserved for a new member.
import { parseHostPort } from "../../../base/host-port.js";
import type { PeerTls } from "../../../transport/tls/peer-tls.js";
import type { Inquiry } from "../../wire/newcomer.js";
import { askMember, type Reply } from "./ask-member.js";
import { SecureLinks } from "./secure-links.js";

const HANDSHAKE_MS = 5000;

/**
 * Asks all `members`, given as `host:port`, at once. Returns their replies in the same order, or rejects with a
 * `CertificateError`.
 */
export async function askMembers(
  members: readonly string[],
  inquiry: Inquiry,
  tls: PeerTls | undefined,
): Promise<Reply[]> {
  const secure = tls === undefined ? null : await openSecure(tls);
  try {
    return await Promise.all(members.map((member) => askMember(parseHostPort(member)!, inquiry, secure)));
  } finally {
    secure?.close();
  }
}

/** For outgoing connections only. What it would report is reported by the network, which uses the same files. */
function openSecure(tls: PeerTls): Promise<SecureLinks> {
  return SecureLinks.open({ tls, handshakeMs: HANDSHAKE_MS, tell: () => {}, onConnection: () => {} });
}
