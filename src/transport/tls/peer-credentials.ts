// The certificates that a replica uses for connections from and to other replicas.
import { Credentials } from "./credentials.js";
import type { PeerTls } from "./peer-tls.js";
import { protocolOptions } from "./protocol-options.js";

export interface PeerCredentials {
  /** For connections from others. */
  readonly server: Credentials;
  /** For connections to others. */
  readonly client: Credentials;
}

/** `tell` is called when a changed file is broken. Rejects with a `CertificateError`. */
export async function openPeerCredentials(
  tls: PeerTls,
  tell: (text: string) => void,
): Promise<PeerCredentials> {
  const { cert, key, clientCert, clientKey, crl } = tls;
  const shared = {
    ca: tls.ca ?? undefined,
    crl,
    protocol: protocolOptions(tls),
    tell: ({ isFault, text }: { isFault: boolean; text: string }) => {
      if (isFault) tell(text);
    },
  };
  if (clientCert === undefined || clientKey === undefined) {
    const both = await Credentials.open({ ...shared, cert, key, usages: ["server", "client"] });
    return { server: both, client: both };
  }
  return {
    server: await Credentials.open({ ...shared, cert, key, usages: ["server"] }),
    client: await Credentials.open({ ...shared, cert: clientCert, key: clientKey, usages: ["client"] }),
  };
}
